import { request } from 'node:http';
import { afterEach, describe, expect, test } from 'vitest';
import { type PageServer, serve } from './open-page.ts';

const servers: PageServer[] = [];
afterEach(async () => {
  for (const one of servers.splice(0)) await one.end();
});

const unreachableNode = () => Promise.reject(new Error('nobody answers'));

async function start(port = 0): Promise<PageServer> {
  const served = await serve(unreachableNode, port);
  servers.push(served);
  return served;
}

/** Starts a server and logs in through its single-use URL. */
async function startAndLogIn(): Promise<Session> {
  const served = await start();
  const result = await get(served.loginUrl);
  expect(result).toMatchObject({ status: 303, headers: { location: '/' } });
  const [setCookie = ''] = result.headers['set-cookie'] ?? [];
  expect(setCookie).toMatch(/; HttpOnly; SameSite=Lax; Path=\/$/);
  const Cookie = setCookie.split(';', 1)[0] ?? '';
  return {
    ...served,
    Cookie,
    look: (path, headers = {}) =>
      get(new URL(path, served.url), { headers: { Cookie, ...headers } }),
  };
}

interface Session extends PageServer {
  readonly Cookie: string;
  look(path: string, headers?: Record<string, string>): Promise<HttpResponse>;
}

interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

function get(
  url: string | URL,
  options: { method?: string; headers?: Record<string, string> } = {},
) {
  return new Promise<HttpResponse>((resolve, reject) => {
    request(url, options, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        body += chunk;
      });
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body }),
      );
    })
      .on('error', reject)
      .end();
  });
}

describe('the page server', () => {
  test('prints its URL and listens only on 127.0.0.1', async () => {
    const { loginUrl, url, printed } = await start();
    expect(loginUrl).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/enter\/[\w-]{32}$/);
    expect(printed()).toContain('Ctrl-C');
    const port = new URL(url).port;
    await expect(get(`http://127.0.0.2:${port}/`)).rejects.toThrow('ECONNREFUSED');
  });

  test('serves the page, chart and diagrams with a strict content security policy', async () => {
    const { look } = await startAndLogIn();
    const page = await look('/');
    expect(page.status).toBe(200);
    const policy = String(page.headers['content-security-policy']);
    expect(policy).toContain("default-src 'none'");
    expect(policy).not.toContain('unsafe');
    expect(page.headers['access-control-allow-origin']).toBeUndefined();
    const links = [...page.body.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, link]) => link);
    expect(links.length).toBeGreaterThan(2);
    for (const link of links) expect((await look(String(link))).status).toBe(200);
    const chart = JSON.parse((await look('/chart.json')).body);
    expect(chart.charts[0].states.length).toBeGreaterThan(2);
    for (const { name } of chart.pictures) {
      const picture = await look(`/${name}.svg`);
      expect(picture.headers['content-type']).toContain('image/svg+xml');
      expect(picture.body).toContain('data-state=');
    }
  });

  test('refuses foreign Host headers, POST requests and unknown paths', async () => {
    const { Cookie, look, url } = await startAndLogIn();
    const { host, port } = new URL(url);
    const status = async (headers: Record<string, string>) => (await look('/', headers)).status;
    expect(await status({ Host: 'evil.example' })).toBe(403);
    expect(await status({ Host: `evil.example:${port}` })).toBe(403);
    expect(await status({ Host: '127.0.0.1' })).toBe(403);
    expect(await status({ Host: host })).toBe(200);
    expect(await status({ Host: `localhost:${port}` })).toBe(200);
    const post = await get(url, { method: 'POST', headers: { Cookie } });
    expect(post.status).toBe(405);
    for (const path of ['nothing', '../package.json', '%2e%2e/package.json', 'page-server.ts']) {
      expect((await look(`/${path}`)).status).toBe(404);
    }
  });

  test('admits only the first browser that uses the login URL', async () => {
    const { url, loginUrl } = await start();
    const protectedPaths = [
      '',
      'live',
      'chart.json',
      'main.js',
      'enter/',
      'enter/x',
      `enter/${'x'.repeat(32)}`,
    ];
    for (const path of protectedPaths) {
      const result = await get(url + path);
      expect(result).toMatchObject({ status: 403, body: expect.stringContaining('e2d printed') });
      expect(result.headers['set-cookie']).toBeUndefined();
    }
    expect((await get(loginUrl, { headers: { Host: 'evil.example' } })).status).toBe(403);
    const first = await get(loginUrl);
    expect(first.status).toBe(303);
    const second = await get(loginUrl);
    expect(second).toMatchObject({ status: 403, body: expect.stringContaining('another browser') });
    const Cookie = String(first.headers['set-cookie']).split(';', 1)[0] ?? '';
    expect((await get(loginUrl, { headers: { Cookie } })).status).toBe(303);
    expect((await get(url, { headers: { Cookie } })).status).toBe(200);
    expect((await get(url, { headers: { Cookie: `${Cookie}x` } })).status).toBe(403);
    expect((await get(url, { headers: { Cookie: Cookie.replace(/.$/, '') } })).status).toBe(403);
  });

  test('reports a port that is in use', async () => {
    const { url } = await start();
    const port = Number(new URL(url).port);
    await expect(serve(unreachableNode, port)).rejects.toMatchObject({
      code: 'E2D_PORT_TAKEN',
      exit: 1,
      message: `Port ${port} on 127.0.0.1 is already in use.`,
      remedy: expect.stringContaining('--port'),
    });
  });

  test('streams an error while the node is unreachable, and stops despite open streams', async () => {
    const served = await startAndLogIn();
    const { Cookie } = served;
    const ended = new Promise<string>((resolve, reject) => {
      request(`${served.url}live`, { headers: { Cookie } }, (response) => {
        let body = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          body += chunk;
          if (body.includes('nobody answers')) void served.end();
        });
        response.on('close', () => resolve(body));
        response.on('error', () => undefined);
      })
        .on('error', reject)
        .end();
    });
    expect(await ended).toMatch(/event: trouble\ndata: .*"message":"nobody answers"/);
    expect(await served.end()).toBe(0);
    await expect(get(served.url)).rejects.toThrow('ECONNREFUSED');
  });
});
