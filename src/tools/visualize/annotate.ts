import { transitionText } from './labels.ts';
import type { Arrow, Box, Picture } from './picture.ts';
import { escapeXml, unescapeXml } from './xml.ts';

/**
 * Adds metadata to Graphviz's SVG. A state's group gets `data-state`. An arrow's group gets
 * `data-from`, `data-to` and `data-event` (its trigger events, separated by `|`). Both get a
 * tooltip.
 */
export function annotate(body: string, picture: Picture): string {
  const boxes = new Map(flattenBoxes(picture.boxes).map((box) => [`state-${box.id}`, box]));
  const arrows = new Map(picture.arrows.map((arrow, index) => [`arrow-${index}`, arrow]));
  return body
    .replace(/<!--[\s\S]*?-->\n?/g, '')
    .replace(/ xml:space="preserve"| font-(?:family|weight)="[^"]*"/g, '')
    .replace(
      /<g id="([^"]*)" class="([^"]*)">\n<title>[\s\S]*?<\/title>\n/g,
      (_, escaped: string, classes: string) => {
        const id = unescapeXml(escaped);
        const box = boxes.get(id);
        const arrow = arrows.get(id);
        return box !== undefined
          ? `<g id="${id}" class="${classes}" data-state="${box.id}">\n${titleOf(boxTooltip(box))}`
          : arrow !== undefined
            ? `<g class="${classes}"${endsOf(arrow)}>\n${titleOf(arrowTooltip(arrow))}`
            : `<g class="${classes}">\n`;
      },
    );
}

function endsOf({ from, to, transitions }: Arrow): string {
  if (transitions.length === 0) {
    return '';
  }
  const events = [...new Set(transitions.map(({ trigger }) => trigger))].join('|');
  return ` data-from="${stateOf(from)}" data-to="${stateOf(to)}" data-event="${escapeXml(events)}"`;
}

/**
 * Returns the id of the state that a box belongs to. An "any state" box belongs to its parent,
 * which declares the transition.
 */
function stateOf(boxId: string): string {
  return boxId.replace(/\.\*$/, '');
}

function boxTooltip({ label, state }: Box): string {
  return [label, state?.description ?? null].filter((part) => part !== null).join(': ');
}

function arrowTooltip({ transitions }: Arrow): string {
  return transitions
    .map((one) => [transitionText(one), one.description].filter((part) => part !== null).join(': '))
    .join('\n');
}

function titleOf(text: string): string {
  return text === '' ? '' : `<title>${escapeXml(text)}</title>\n`;
}

function flattenBoxes(boxes: readonly Box[]): readonly Box[] {
  return boxes.flatMap((box) => [box, ...flattenBoxes(box.boxes)]);
}
