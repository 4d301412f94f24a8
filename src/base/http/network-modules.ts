/**
 * Node.js's network modules, loaded on first use. Many commands need only a Unix socket or files.
 * Loading TLS is a large part of such a command's CPU time.
 */

export const loadTls = () => process.getBuiltinModule('node:tls');
export const loadHttp = () => process.getBuiltinModule('node:http');
export const loadHttps = () => process.getBuiltinModule('node:https');
export const loadHttp2 = () => process.getBuiltinModule('node:http2');
