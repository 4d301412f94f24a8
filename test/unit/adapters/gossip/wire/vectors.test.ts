import { describe, expect, test } from 'vitest';
import type { Alive, PacketMessage } from '../../../../../src/adapters/gossip/messages.ts';
import { compress } from '../../../../../src/adapters/gossip/wire/compression.ts';
import { addCrc } from '../../../../../src/adapters/gossip/wire/crc.ts';
import { decrypt, encrypt } from '../../../../../src/adapters/gossip/wire/encryption.ts';
import { decodeMessage } from '../../../../../src/adapters/gossip/wire/message-decode.ts';
import { encodeMessage } from '../../../../../src/adapters/gossip/wire/message-encode.ts';
import { MsgpackWriter } from '../../../../../src/adapters/gossip/wire/msgpack-encode.ts';
import { decodePacket } from '../../../../../src/adapters/gossip/wire/packet-decode.ts';
import { encodePushPull } from '../../../../../src/adapters/gossip/wire/push-pull.ts';
import { StreamDecoder } from '../../../../../src/adapters/gossip/wire/stream-decode.ts';
import { encodeStream } from '../../../../../src/adapters/gossip/wire/stream-encode.ts';
import { encodePacket } from '../../../../support/encode-packet.ts';
import { fromHex, messageVector, testKeyring, toHex, vectors } from './vectors.ts';

const localhost = Uint8Array.of(127, 0, 0, 1);
const source = { addr: localhost, port: 7946, node: 'node-a' };
const aliveN = {
  type: 'alive',
  incarnation: 1,
  node: 'n',
  addr: localhost,
  port: 7946,
  vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
} as const;
const alive: Alive = {
  type: 'alive',
  incarnation: 7,
  node: 'node-b',
  addr: Uint8Array.of(127, 0, 0, 2),
  port: 7946,
  meta: Buffer.from('{"id":"b"}').subarray(),
  vsn: Uint8Array.of(1, 5, 2, 2, 5, 4),
};
const ping = { type: 'ping', seqNo: 42, node: 'node-b', source } as const;
const suspect = { type: 'suspect', incarnation: 3, node: 'node-b', from: 'node-a' } as const;
const indirectPing = {
  type: 'indirectPing',
  seqNo: 42,
  target: Uint8Array.of(127, 0, 0, 3),
  port: 7946,
  node: 'node-c',
} as const;

function pingX(seqNo: number): PacketMessage {
  return { type: 'ping', seqNo, node: 'x' };
}

function ack(payload: Uint8Array | null): PacketMessage {
  return { type: 'ack', seqNo: 42, payload };
}

/** The source message of each single-message vector. */
const known: Readonly<Record<string, PacketMessage>> = {
  ack_nil: ack(null),
  ack_payload: ack(Uint8Array.of(1, 2, 3, 0xff)),
  ack_payload_empty: ack(new Uint8Array()),
  alive: { ...alive, meta: new Uint8Array(alive.meta ?? []) },
  alive_meta_200: { ...aliveN, meta: new Uint8Array(200).fill(0xfe) },
  alive_meta_512: { ...aliveN, meta: new Uint8Array(512).fill(0xfe) },
  alive_meta_nil: { ...aliveN, meta: null },
  dead: { ...suspect, type: 'dead', from: 'node-a' },
  dead_leave: { ...suspect, type: 'dead', from: 'node-b' },
  indirectPing: { ...indirectPing, nack: true, source },
  indirectPing_old: { ...indirectPing, nack: false },
  nack: { type: 'nack', seqNo: 42 },
  ping,
  ping_ip6: {
    type: 'ping',
    seqNo: 9,
    node: 'x',
    source: { addr: Uint8Array.of(0xfd, ...Array(14).fill(0), 2), port: 7946, node: 'y' },
  },
  ping_min: pingX(1),
  ping_name_32: { type: 'ping', seqNo: 1, node: 'abcdefghijklmnopqrstuvwxyz012345' },
  ping_seq_127: pingX(127),
  ping_seq_128: pingX(128),
  ping_seq_255: pingX(255),
  ping_seq_256: pingX(256),
  ping_seq_65536: pingX(65_536),
  ping_seq_max: pingX(0xffff_ffff),
  suspect,
};

/** The framing and stream message vectors. Each has its own test below. */
const framed = [
  ...['compound_ping_suspect', 'compress_of_compound', 'crc_alive', 'err', 'pushNodeState'],
  ...['pushPullHeader_int200', 'pushPullHeader_small', 'userMsgHeader'],
];

test('every message vector is covered', () => {
  const names = vectors.messages.map((vector) => vector.name);
  expect(names.sort()).toEqual([...Object.keys(known), ...framed].sort());
});

describe('single messages', () => {
  test.each(Object.entries(known))('%s encodes to the same bytes as in Go', (name, message) => {
    expect(toHex(encodeMessage(message))).toBe(toHex(messageVector(name)));
  });

  test.each(Object.entries(known))('%s decodes', (name, message) => {
    expect(decodeMessage(messageVector(name))).toEqual(message);
    expect(decodePacket(messageVector(name))).toEqual({ messages: [message], problems: [] });
  });
});

describe('packet framing', () => {
  test('compound', () => {
    const bytes = messageVector('compound_ping_suspect');
    expect(toHex(encodePacket([ping, suspect]))).toBe(toHex(bytes));
    expect(decodePacket(bytes)).toEqual({ messages: [ping, suspect], problems: [] });
  });

  test('compressed compound', () => {
    const bytes = messageVector('compress_of_compound');
    expect(toHex(compress(messageVector('compound_ping_suspect')))).toBe(toHex(bytes));
    expect(decodePacket(bytes)).toEqual({ messages: [ping, suspect], problems: [] });
  });

  test('checksum', () => {
    const bytes = messageVector('crc_alive');
    expect(toHex(addCrc(messageVector('alive')))).toBe(toHex(bytes));
    expect(toHex(encodePacket([alive], { crc: true }))).toBe(toHex(bytes));
    expect(decodePacket(bytes)).toEqual({ messages: [known['alive']], problems: [] });
  });
});

describe('stream messages', () => {
  test('error', () => {
    const message = 'Remote state is encrypted and encryption is not configured';
    const bytes = messageVector('err');
    expect(toHex(encodeStream({ type: 'error', message }, { role: 'acceptor' }))).toBe(
      toHex(bytes),
    );
    expect(new StreamDecoder({ role: 'dialler' }).push(bytes)).toMatchObject({
      kind: 'message',
      message: { type: 'error', message },
    });
  });

  test('user message header', () => {
    const bytes = messageVector('userMsgHeader');
    const body = new Uint8Array(300).fill(7);
    const message = { type: 'user', body } as const;
    const encoded = encodeStream(message, { role: 'dialler' });
    expect(toHex(encoded)).toBe(toHex(bytes) + toHex(body));
    expect(new StreamDecoder({ role: 'acceptor' }).push(encoded)).toMatchObject({ message });
  });

  const node = {
    name: 'node-b',
    addr: Uint8Array.of(127, 0, 0, 2),
    port: 7946,
    meta: Uint8Array.of(0x6d),
    incarnation: 7,
    state: 'suspect',
    vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
  } as const;

  test('push/pull header and node state', () => {
    const record = toHex(messageVector('pushNodeState')).slice(2);
    const header = toHex(messageVector('pushPullHeader_small'));
    const userState = new Uint8Array(10).fill(1);
    const message = { type: 'pushPull', join: true, nodes: [node, node], userState } as const;
    const bytes = encodePushPull(message);
    expect(toHex(bytes)).toBe(header + record + record + toHex(userState));
    expect(new StreamDecoder({ role: 'acceptor' }).push(bytes)).toEqual({
      kind: 'message',
      message,
      problems: [],
    });
  });

  test.each(['v0.5.3', 'v2.1.1'])(
    'push/pull header with large numbers as go-msgpack %s writes them',
    (version) => {
      const header = fromHex(
        vectors.go_msgpack_v2_differences['pushPullHeader_int200']?.[version] ?? '',
      );
      const userState = new Uint8Array(70_000).fill(9);
      const nodes = Array(200).fill(node);
      const message = { type: 'pushPull', join: false, nodes, userState } as const;
      const own = encodePushPull(message);
      const ownHeader = messageVector('pushPullHeader_int200');
      expect(toHex(own.subarray(0, ownHeader.length))).toBe(toHex(ownHeader));
      const theirs = Buffer.concat([header, own.subarray(ownHeader.length)]);
      expect(new StreamDecoder({ role: 'dialler' }).push(theirs)).toMatchObject({ message });
    },
  );

  test.each(['v0.5.3', 'v2.1.1'])('user message header of go-msgpack %s', (version) => {
    const header = fromHex(vectors.go_msgpack_v2_differences['userMsgHeader']?.[version] ?? '');
    const body = new Uint8Array(300).fill(3);
    const decoder = new StreamDecoder({ role: 'acceptor' });
    expect(decoder.push(header)).toEqual({ kind: 'more' });
    expect(decoder.push(body)).toMatchObject({ message: { type: 'user', body } });
  });
});

describe('encryption', () => {
  test.each(vectors.encryption)('$name', ({ name, plaintext, hex }) => {
    const [, version, size, label] = /^enc_v([01])_key(\d+)_aad_(.*)_of_suspect$/.exec(name) ?? [];
    const keyring = testKeyring(Number(size));
    const aad = Buffer.from(label ?? '');
    const blob = fromHex(hex);
    expect(toHex(decrypt(blob, keyring, aad))).toBe(plaintext);
    const options = {
      keyring,
      aad,
      version: version === '0' ? 0 : 1,
      nonce: nonceOf(blob),
    } as const;
    expect(toHex(encrypt(fromHex(plaintext), options))).toBe(hex);
  });

  const withLabels = vectors.label_and_stream_encryption;

  test.each(withLabels.filter(({ name }) => name.startsWith('packet')))('$name', (vector) => {
    const isEncrypted = vector.name.includes('_enc_');
    const bytes = fromHex(vector.hex);
    const keyring = isEncrypted ? testKeyring(32) : undefined;
    const nonce = nonceOf(bytes.subarray(5));
    expect(decodePacket(bytes, { label: 'lbl', keyring })).toEqual({
      messages: [suspect],
      problems: [],
    });
    expect(toHex(encodePacket([suspect], { label: 'lbl', keyring, nonce }))).toBe(vector.hex);
  });

  test.each(withLabels.filter(({ name }) => name.startsWith('stream')))('$name', (vector) => {
    const [, version, label] = /^stream_enc_v([01])_key32_label_(.*)_of/.exec(vector.name) ?? [];
    const bytes = fromHex(vector.hex);
    const labelHeader = label === '' ? 0 : 5;
    const keyring = testKeyring(32);
    // The Go vectors hold a packet's message; a stream would not carry a suspect.
    const decoder = new StreamDecoder({ role: 'acceptor', label, keyring });
    expect(decoder.push(bytes)).toEqual({
      kind: 'problem',
      problem: { code: 'unknown-type', detail: 'message type 3 is not valid in a stream' },
    });
    const aad = Buffer.concat([
      bytes.subarray(labelHeader, labelHeader + 5),
      Buffer.from(label ?? ''),
    ]);
    const blob = bytes.subarray(labelHeader + 5);
    expect(toHex(decrypt(blob, keyring, aad))).toBe(toHex(messageVector('suspect')));
    const options = {
      keyring,
      aad,
      version: version === '0' ? 0 : 1,
      nonce: nonceOf(blob),
    } as const;
    expect(toHex(encrypt(messageVector('suspect'), options))).toBe(toHex(blob));
  });

  function nonceOf(blob: Uint8Array): () => Uint8Array {
    return () => blob.subarray(1, 13);
  }
});

test('writes unsigned forms where go-msgpack 2 writes signed ones', () => {
  expect(toHex(new MsgpackWriter().uint(200, 32).finish())).toBe('ccc8');
});
