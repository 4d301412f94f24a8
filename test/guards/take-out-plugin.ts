import type { Plugin } from 'vitest/config';
import { projectDirectory } from '../architecture/project-files.ts';
import { type Cut, cutsOf, type Guard, takeOut } from './guard.ts';

/** Rewrites the guard's files as they are loaded; the files on disk are not changed. */
export class TakeOut {
  readonly plugin: Plugin;
  readonly #left: Set<Cut>;

  constructor(guard: Guard) {
    this.#left = new Set(cutsOf(guard));
    const cuts = new Map(cutsOf(guard).map((cut) => [projectDirectory + cut.file, cut]));
    this.plugin = {
      name: 'take-out-guard',
      enforce: 'pre',
      transform: (source, id) => {
        const cut = cuts.get(id.split('?')[0] ?? '');
        if (cut === undefined) return null;
        this.#left.delete(cut);
        return takeOut(cut, source);
      },
    };
  }

  /** Whether every file was loaded. */
  get isDone(): boolean {
    return this.#left.size === 0;
  }
}
