import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { findContrastProblems } from './contrast.ts';
import { pauseTimers, showInternalNames } from './open-page.ts';
import { usePageFixture } from './page-of-nodes.ts';
import { ScriptedNode } from './scripted-node.ts';

const { nodeAt, open, sharePage } = usePageFixture(async () => [
  (await ScriptedNode.start()).prepare().becomeHealthy(),
]);

async function expectContrast(page: Page, background: string): Promise<void> {
  await showInternalNames(page);
  await page.locator('summary:visible', { hasText: /^member / }).click();
  await page.evaluate('Promise.all(document.getAnimations().map(({ finished }) => finished))');
  expect(await findContrastProblems(page)).toEqual([]);
  expect(await page.evaluate('getComputedStyle(document.body).backgroundColor')).toBe(background);
}

describe('with the default settings', () => {
  sharePage();

  test('has enough contrast in the light theme', async () => {
    await expectContrast(await open(), 'rgb(245, 246, 248)');
  });

  test('has landmarks, headings and accessible names for its controls', async () => {
    const page = await open();
    const ariaSnapshot = await page.locator('body').ariaSnapshot();
    for (const part of [
      /- banner:/,
      /- main:/,
      /- contentinfo:/,
      /navigation "Timeline"/,
      /region "Now"/,
      /region "Chart"/,
      /region "Cluster"/,
      /heading "e2d a" \[level=1\]/,
      /heading "Active states" \[level=3\]/,
      /slider "Timeline"/,
      /combobox "Diagram"/,
      /img "The member chart\. Active: .*member\.etcd\.up\.healthy/,
      /list "Active states"/,
      /rowheader "b"/,
      /columnheader "Health"/,
    ]) {
      expect(ariaSnapshot).toMatch(part);
    }
    const levels = await page
      .locator('h1, h2, h3')
      .evaluateAll((elements) => elements.map(({ tagName }) => Number(tagName.slice(1))));
    expect(levels.filter((level, index) => level > (levels[index - 1] ?? 0) + 1)).toEqual([]);
    const nameless = await page.locator('button, select, input').evaluateAll((elements) =>
      elements
        .filter((one) => {
          const { labels } = one as unknown as { labels?: { length: number } };
          const named = one.getAttribute('aria-label') ?? one.textContent?.trim() ?? '';
          return named === '' && (labels?.length ?? 0) === 0;
        })
        .map((one) => one.outerHTML),
    );
    expect(nameless).toEqual([]);
    expect(await page.locator('#announcer').getAttribute('aria-live')).toBe('polite');
    expect(await page.getAttribute('html', 'lang')).toBe('en');
  });

  test('every control is reachable with the Tab key and shows a focus outline', async () => {
    const page = await open();
    const controlCount = await page
      .locator(':is(button:enabled, select, input:enabled, summary, [tabindex="0"]):visible')
      .count();
    // Earlier tests have moved the focus.
    await page.locator('h1').click();
    const reached = new Set<string>();
    for (let count = 0; count < controlCount; count += 1) {
      await page.keyboard.press('Tab');
      const [path, outline] = (await page.evaluate(`(() => {
      const one = document.activeElement;
      const shown = one.matches('.hidden-input') ? one.nextElementSibling : one;
      const index = [...document.querySelectorAll('*')].indexOf(one);
      return [one.tagName + index, getComputedStyle(shown).outlineStyle];
    })()`)) as [string, string];
      reached.add(path);
      expect(outline, path).toBe('solid');
    }
    expect([...reached].filter((path) => !path.startsWith('BODY'))).toHaveLength(controlCount);
  });

  test('highlights the active state in colour', async () => {
    const page = await open();
    const box = page.locator('figure[data-picture="node"] g.node.active');
    // The timeline covers the bottom of the window.
    await box.evaluate((group) => group.scrollIntoView({ block: 'center' }));
    // Colours fade in, so the screenshot must show the end of the animation.
    const screenshot = (await box.screenshot({ animations: 'disabled' })).toString('base64');
    const share = await page.evaluate(`(async () => {
    const bytes = Uint8Array.from(atob('${screenshot}'), (letter) => letter.charCodeAt(0));
    const bitmap = await createImageBitmap(new Blob([bytes]));
    const canvas = new OffscreenCanvas(bitmap.width, bitmap.height).getContext('2d');
    canvas.drawImage(bitmap, 0, 0);
    const { data } = canvas.getImageData(0, 0, bitmap.width, bitmap.height);
    let yellow = 0;
    for (let at = 0; at < data.length; at += 4) {
      if (data[at] > 230 && data[at + 1] > 200 && data[at + 2] < 120) yellow += 4;
    }
    return yellow / data.length;
  })()`);
    expect(share).toBeGreaterThan(0.5);
  });

  test('the history can be navigated with the keyboard alone', async () => {
    const page = await open();
    // A control that still has the focus would take the arrow keys.
    await page.evaluate('document.activeElement.blur()');
    await page.keyboard.press('ArrowLeft');
    await page.getByText('Past step').waitFor();
    const before = await page.locator('#line').inputValue();
    await page.keyboard.press('ArrowLeft');
    expect(Number(await page.locator('#line').inputValue())).toBe(Number(before) - 1);
    await page.getByRole('button', { name: 'Back to live' }).focus();
    await page.keyboard.press('Enter');
    await page.getByText('Live', { exact: true }).waitFor();
    await page.getByRole('combobox', { name: 'Diagram' }).selectOption({ label: 'member' });
    expect(await page.locator('figure:visible').count()).toBe(1);
  });
});

test('has enough contrast in the dark theme', async () => {
  await expectContrast(await open({ colorScheme: 'dark' }), 'rgb(14, 17, 22)');
});

test('has no animations with prefers-reduced-motion', async () => {
  const page = await open({ reducedMotion: 'reduce' });
  await pauseTimers(page);
  nodeAt(0).loseQuorum();
  await page.locator('.edge.taken').first().waitFor({ state: 'attached' });
  expect(await page.evaluate('document.getAnimations().length')).toBe(0);
});

test.each([375, 320, 768, 1_920])('fits a window that is %i pixels wide', async (width) => {
  const page = await open({ viewport: { width, height: 740 } });
  const widest = await page.evaluate('document.documentElement.scrollWidth');
  expect(widest).toBeLessThanOrEqual(width);
  expect(await page.locator('g.node.active').first().isVisible()).toBe(true);
});
