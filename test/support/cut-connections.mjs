// A preload for e2d. While the file named by CUT_CONNECTIONS_FILE exists, the process cannot reach
// etcd's client port, as behind a firewall. Other clients are not affected.
import { existsSync } from 'node:fs';
import { Socket } from 'node:net';

const isCut = () => existsSync(process.env.CUT_CONNECTIONS_FILE);
const open = new Set();
const { connect } = Socket.prototype;

function refuse(socket) {
  socket.destroy(Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' }));
}

Socket.prototype.connect = function (...args) {
  if (Number(args.flat()[0].port) !== 2379) return connect.apply(this, args);
  open.add(this);
  this.once('close', () => open.delete(this));
  connect.apply(this, args);
  if (isCut()) process.nextTick(refuse, this);
  return this;
};

setInterval(() => isCut() && open.forEach(refuse), 200).unref();
