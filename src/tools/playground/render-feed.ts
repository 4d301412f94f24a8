import { type FeedLine, formatElapsed } from './feed.ts';
import { type Line, span, wrap } from './styled-text.ts';

/** The latest events that fit into `maxLines` lines, oldest first; long ones take several lines. */
export function feedLines(feed: readonly FeedLine[], columns: number, maxLines: number): Line[] {
  const lines: Line[] = [];
  for (const event of [...feed].reverse()) {
    const block = eventLines(event, columns);
    if (lines.length + block.length > maxLines) break;
    lines.unshift(...block);
  }
  return lines;
}

function eventLines({ atMs, who, text }: FeedLine, columns: number): Line[] {
  const [time, name] = [`${formatElapsed(atMs).padStart(5)} `, `${who.padEnd(3)} `];
  const indent = ' '.repeat(time.length + name.length);
  const tone = who === 'you' ? 'highlight' : 'plain';
  return wrap(text, Math.max(10, columns - indent.length)).map(
    (part, index): Line =>
      index === 0
        ? [span(time, 'faint'), span(name, tone), span(part, tone)]
        : [span(indent), span(part, tone)],
  );
}
