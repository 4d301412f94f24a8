/**
 * Preloaded into `e2d restore --unmanaged`. Each of its steps ends with a rename. This kills it
 * after the first step that no earlier run was killed at, and lists that step in `~/killed-after`.
 */
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { basename } = require('node:path');

const list = `${process.env.HOME}/killed-after`;

/** Names a step without the parts that differ between two runs. Null for any other file. */
function stepOf(path) {
  if (path.endsWith('/restore.json')) return JSON.parse(fs.readFileSync(path, 'utf8')).stage;
  if (path.startsWith('/etc/kubernetes/')) return path.slice('/etc/kubernetes/'.length);
  if (/^\/var\/lib\/etcd\/\.e2d-restore\/member\w+$/.test(path)) return 'built';
  return /^\/var\/lib\/etcd\/[^/]+$/.test(path) ? basename(path).replace(/\.\d.*/, '') : null;
}

const { rename } = fs.promises;
fs.promises.rename = async (from, to) => {
  await rename(from, to);
  const step = stepOf(String(to));
  if (step === null || fs.readFileSync(list, 'utf8').split('\n').includes(step)) return;
  fs.appendFileSync(list, `${step}\n`);
  process.kill(process.pid, 'SIGKILL');
};
syncBuiltinESMExports();
