// Usage: await-status.mjs STATE_DIR PATTERN
// Waits until the JSON of a node's status matches, at a fraction of the cost of repeated commands.
// It checks nothing: it also exits after 15 seconds, and the caller then runs the real command.
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

const [stateDir, source] = process.argv.slice(2);
const pattern = new RegExp(source);

async function readStatus() {
  const token = readFileSync(join(stateDir, 'control.token'), 'utf8').trim();
  const socket = connect(join(stateDir, 'e2d.sock'));
  socket.write(`${JSON.stringify({ token, method: 'status' })}\n`);
  return await text(socket);
}

setTimeout(() => process.exit(), 15_000).unref();
while (!pattern.test(await readStatus().catch(() => ''))) await pause(500);
