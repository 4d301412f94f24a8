/** The command that a key press stands for. */
export type Key =
  | { readonly kind: 'select'; readonly index: number }
  | { readonly kind: 'move'; readonly by: 1 | -1 }
  | { readonly kind: 'action'; readonly action: Action }
  | { readonly kind: 'help' }
  | { readonly kind: 'quit' }
  | { readonly kind: 'other' };

/** An action on the selected node. */
export type Action =
  'kill-etcd' | 'kill-e2d' | 'power-off' | 'start' | 'pause' | 'wipe' | 'cut' | 'heal';

const actions: ReadonlyMap<string, Action> = new Map<string, Action>([
  ['k', 'kill-etcd'],
  ['K', 'kill-e2d'],
  ['x', 'power-off'],
  ['r', 'start'],
  ['p', 'pause'],
  ['w', 'wipe'],
  ['c', 'cut'],
  ['h', 'heal'],
]);

const esc = '\u001b';
const controlC = '\u0003';
const controlD = '\u0004';

/** Parses a chunk of terminal input, which may contain several keys. */
export function parseKeys(chunk: string): Key[] {
  const keys: Key[] = [];
  let rest = chunk;
  while (rest !== '') {
    const length = sequenceLength(rest);
    keys.push(parseKey(rest.slice(0, length)));
    rest = rest.slice(length);
  }
  return keys;
}

/** An escape sequence is one key: `ESC [ A`, `ESC O A`, `ESC [ 5 ~`. */
function sequenceLength(text: string): number {
  if (!text.startsWith(esc) || (text[1] !== '[' && text[1] !== 'O')) return 1;
  const end = [...text].findIndex((letter, index) => index > 1 && letter >= '@' && letter <= '~');
  return end < 0 ? text.length : end + 1;
}

function parseKey(text: string): Key {
  const action = actions.get(text);
  if (action !== undefined) return { kind: 'action', action };
  if (/^[1-9]$/.test(text)) return { kind: 'select', index: Number(text) - 1 };
  if (text === '?') return { kind: 'help' };
  if (text === 'q' || text === controlC || text === controlD) return { kind: 'quit' };
  if (text === `${esc}[A` || text === `${esc}OA`) return { kind: 'move', by: -1 };
  if (text === `${esc}[B` || text === `${esc}OB`) return { kind: 'move', by: 1 };
  return { kind: 'other' };
}
