import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { type Inspection, serveInspection } from '../../../../src/cli/inspect/web.ts';
import type { FetchReport } from '../../../../src/tools/inspect-page/live-reports.ts';
import { provideChromium } from '../../../support/chromium.ts';

/** Launches one browser for all tests of a file. */
export async function launchBrowser(): Promise<Browser | { readonly reason: string }> {
  const provided = provideChromium();
  if ('reason' in provided) return provided;
  return chromium.launch({
    executablePath: provided.path,
    args: [
      // In containers, root cannot use the sandbox, and shared memory is small.
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
      '--disable-dev-shm-usage',
      // Emulating a GPU takes seconds of CPU for each page.
      '--disable-gpu',
    ],
  });
}

/** An `e2d inspect --web` server that runs in this process. */
export interface PageServer {
  /** The URL of the page, for a browser that has logged in. */
  readonly url: string;
  /** The single-use login URL. */
  readonly loginUrl: string;
  readonly printed: () => string;
  /** Stops the server as Ctrl-C does, and returns the exit code. */
  end(): Promise<number>;
}

export async function serve(
  ask: FetchReport,
  port = 0,
  sources: Pick<Inspection, 'askCertificates' | 'readRanges'> = {},
): Promise<PageServer> {
  const interrupted = new AbortController();
  let printed = '';
  let exit: Promise<number> = Promise.resolve(-1);
  const loginUrl = await new Promise<string>((resolve, reject) => {
    const out = (text: string) => {
      printed += text;
      resolve(text.trim());
    };
    const err = (text: string) => {
      printed += text;
    };
    const terminal = { out, err, errIsTerminal: false };
    exit = serveInspection({
      ask,
      ...sources,
      port,
      terminal,
      signal: interrupted.signal,
    });
    exit.catch(reject);
  });
  return {
    url: `${new URL(loginUrl).origin}/`,
    loginUrl,
    printed: () => printed,
    end: () => {
      interrupted.abort();
      return exit;
    },
  };
}

/** An open page and the problems recorded in it. */
export interface OpenedPage {
  readonly page: Page;
  /** Console messages, page errors, and requests to other origins. */
  readonly complaints: readonly string[];
  close(): Promise<void>;
}

export async function openPage(
  browser: Browser,
  { url, loginUrl }: Pick<PageServer, 'url' | 'loginUrl'>,
  options: BrowserContextOptions = {},
): Promise<OpenedPage> {
  const context = await browser.newContext({ viewport: { width: 1400, height: 900 }, ...options });
  // This only stops a hang. Alongside two busy clusters, loading the page can take 15 seconds.
  context.setDefaultTimeout(90_000);
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(`${message.type()}: ${message.text()}`));
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('request', (request) => {
    if (!request.url().startsWith(url)) complaints.push(`request to ${request.url()}`);
  });
  await page.goto(loginUrl);
  return { page, complaints, close: () => context.close() };
}

/** Stops the page's timers, so that a brief highlight stays until `page.clock.resume()`. */
export async function pauseTimers(page: Page): Promise<void> {
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(3_600_000);
}

export function showInternalNames(page: Page): Promise<void> {
  return page.getByLabel('Show internal names').check();
}

/** Returns the rendered text of the matching elements. */
export async function readText(page: Page, selector: string): Promise<string> {
  return (await page.locator(selector).allInnerTexts()).join('\n');
}
