// Error messages that stay visible until the user dismisses them or the problem ends.

import { byId, element } from './elements.ts';

export function showProblem(message: string): void {
  const close = element('button', { type: 'button' }, 'Dismiss');
  const box = element('div', { 'data-text': message }, element('p', message), close);
  close.addEventListener('click', () => box.remove());
  byId('problem').append(box);
}

export function removeProblem(message: string): void {
  for (const box of [...byId('problem').children]) {
    if (box.getAttribute('data-text') === message) box.remove();
  }
}
