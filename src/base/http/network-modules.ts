/**
 * Node.js's network modules, loaded on first use. Many commands need only a Unix socket or files.
 * In Node.js 24, loading TLS parses every root certificate, a seventh of such a command's CPU time.
 */
export const loadTls = () => process.getBuiltinModule('node:tls');
export const loadHttp = () => process.getBuiltinModule('node:http');
export const loadHttps = () => process.getBuiltinModule('node:https');
export const loadHttp2 = () => process.getBuiltinModule('node:http2');
