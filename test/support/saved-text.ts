const utf16be = (text: string) => Buffer.from(text, 'utf16le').swap16();
const crlf = (text: string) => text.replaceAll('\n', '\r\n');

/** The ways in which editors and shells save the same text. */
export const savedForms: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a BOM': (text) => Buffer.from(`\uFEFF${text}`),
  CRLF: (text) => Buffer.from(crlf(text)),
  CR: (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'UTF-16LE with a BOM and CRLF': (text) => Buffer.from(`\uFEFF${crlf(text)}`, 'utf16le'),
  'UTF-16LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE with a BOM': (text) => utf16be(`\uFEFF${text}`),
  'UTF-16BE': utf16be,
};
