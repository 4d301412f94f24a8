// Preloaded into an e2d under test. While the file SLOW_SNAPSHOT_FILE exists, etcd's snapshot
// stream arrives one byte at a time, so reading a small database takes as long as a test needs.
import { existsSync } from 'node:fs';
import http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';

const isSlow = () => existsSync(process.env.SLOW_SNAPSHOT_FILE);

function slowDown(stream, session) {
  const held = [];
  const on = stream.on.bind(stream);
  stream.on = (event, listener) =>
    ['data', 'end', 'close'].includes(event)
      ? on(event, (chunk) => held.push({ listener, chunk }))
      : on(event, listener);
  const timer = setInterval(() => {
    const [next] = held;
    if (isSlow() && !session.destroyed && next?.chunk?.length > 1) {
      next.listener(next.chunk.subarray(0, 1));
      next.chunk = next.chunk.subarray(1);
    } else if (session.destroyed) {
      clearInterval(timer);
      stream.emit('error', new Error('the connection was closed'));
    } else {
      for (const { listener, chunk } of held.splice(0, isSlow() ? 1 : held.length)) listener(chunk);
    }
  }, 100).unref();
}

const { connect } = http2;
http2.connect = (...target) => {
  const session = connect(...target);
  const request = session.request.bind(session);
  session.request = (headers, options) => {
    const stream = request(headers, options);
    if (headers[':path'].endsWith('/Snapshot') && isSlow()) slowDown(stream, session);
    return stream;
  };
  return session;
};

syncBuiltinESMExports();
