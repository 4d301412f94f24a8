import { createSocket } from 'node:dgram';

/** Sends one datagram from an ephemeral port on the address `from`. */
export async function sendDatagram(
  bytes: Uint8Array,
  to: { readonly addr: string; readonly port: number },
  from: string,
): Promise<void> {
  const socket = createSocket('udp4');
  try {
    await new Promise<void>((resolve) => socket.bind(0, from, resolve));
    await new Promise<void>((resolve, reject) => {
      socket.send(bytes, to.port, to.addr, (error) => (error === null ? resolve() : reject(error)));
    });
  } finally {
    socket.close();
  }
}
