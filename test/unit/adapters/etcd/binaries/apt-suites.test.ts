import { describe, expect, test } from 'vitest';
import {
  type AptSource,
  parseOsRelease,
  suitesToSearch,
} from '../../../../../src/adapters/etcd/binaries/apt.ts';

const debian = parseOsRelease('ID=debian\nVERSION_CODENAME=bookworm\nNAME="Debian GNU/Linux"\n');

function source(uri: string, ...suites: string[]): AptSource {
  return { uris: [uri], suites, components: ['main'], trust: {} };
}

/** Formats each suite to query as `suite: uri suite, uri suite`. */
function searchedSuites(sources: readonly AptSource[], osRelease = debian): string[] {
  return suitesToSearch(sources, osRelease).map(
    ({ name, sources: lines }) =>
      `${name}: ${lines.map(({ uri, suite }) => `${uri} ${suite}`).join(', ')}`,
  );
}

test('os-release is read with and without quotes', () => {
  const values = parseOsRelease('ID=debian\nNAME="Debian GNU/Linux"\nVERSION=\'12\'\n');
  expect(Object.fromEntries(values)).toEqual({
    ID: 'debian',
    NAME: 'Debian GNU/Linux',
    VERSION: '12',
  });
});

describe('the suites to search for etcd', () => {
  test('are the configured one with its additions, then newer ones of the same mirror', () => {
    const sources = [
      source('http://m', 'bookworm', 'bookworm-updates', 'bookworm-backports'),
      source('http://s', 'bookworm-security'),
    ];
    expect(searchedSuites(sources)).toEqual([
      'bookworm: http://m bookworm, http://m bookworm-updates, http://m bookworm-backports, ' +
        'http://s bookworm-security',
      'trixie: http://m trixie',
      'forky: http://m forky',
      'sid: http://m sid',
    ]);
  });

  test('keep the mirror’s trust settings', () => {
    const trust = { 'Signed-By': '/k.gpg' };
    const suites = suitesToSearch([{ ...source('http://m', 'bookworm'), trust }], debian);
    expect(suites.map(({ sources }) => sources[0])).toEqual(
      ['bookworm', 'trixie', 'forky', 'sid'].map((suite) => ({
        uri: 'http://m',
        suite,
        component: 'main',
        trust,
      })),
    );
  });

  test('skip repositories with their own suite names', () => {
    const sources = [source('http://v', 'bookworm-vendor'), source('http://w', 'nodistro')];
    expect(searchedSuites(sources)).toEqual([]);
  });

  test('put the distribution before a vendor whose repository has the same suite', () => {
    const sources = [
      source('http://vendor', 'bookworm'),
      source('http://m', 'bookworm'),
      source('http://m', 'bookworm-updates'),
    ];
    expect(searchedSuites(sources)[0]).toMatch('bookworm: http://m bookworm');
    expect(searchedSuites(sources)[4]).toMatch('bookworm: http://vendor bookworm');
  });

  test('name each mirror and suite once', () => {
    const sources = [source('http://m', 'sid'), source('http://m', 'sid')];
    expect(searchedSuites(sources)).toEqual(['sid: http://m sid']);
  });

  test('use aliases if the machine is configured by alias', () => {
    expect(searchedSuites([source('http://m', 'stable')])).toEqual([
      'stable: http://m stable',
      'testing: http://m testing',
      'unstable: http://m unstable',
    ]);
  });

  test('continue with testing after an unknown suite', () => {
    const future = parseOsRelease('ID=debian\nVERSION_CODENAME=duke\n');
    expect(searchedSuites([source('http://m', 'duke')], future)).toEqual([
      'duke: http://m duke',
      'testing: http://m testing',
      'unstable: http://m unstable',
    ]);
  });

  test('use universe on Ubuntu and its derivatives', () => {
    const mint = parseOsRelease(
      'ID=linuxmint\nID_LIKE="ubuntu debian"\nVERSION_CODENAME=wilma\nUBUNTU_CODENAME=noble\n',
    );
    const suites = suitesToSearch([source('http://u/ubuntu', 'noble')], mint);
    expect(suites[0]?.sources[0]?.component).toBe('universe');
    expect(suites[0]?.name).toBe('noble');
    expect(suites.at(-1)?.name).toBe('devel');
  });

  test('are empty on other distributions', () => {
    expect(searchedSuites([source('http://m', 'bookworm')], parseOsRelease('ID=alpine\n'))).toEqual(
      [],
    );
  });
});
