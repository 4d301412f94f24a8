/**
 * Node.js's network modules, loaded on first use. Many commands need only a Unix socket or files.
 * In Node.js 24, loading TLS parses every root certificate, a seventh of such a command's CPU time.
 */
import { createRequire } from 'node:module';

// Node.js 22 has `process.getBuiltinModule` only from 22.3 on.
const load: typeof process.getBuiltinModule = createRequire('/');

export const loadTls = () => load('node:tls');
export const loadHttp = () => load('node:http');
export const loadHttps = () => load('node:https');
export const loadHttp2 = () => load('node:http2');
