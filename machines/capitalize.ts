/** Capitalizes a text, unless it starts with a name, such as `etcd`, `n1` or `s3://bucket`. */
export function capitalize(text: string): string {
  const startsWithName = /^(etcd|\S*([\d/_=]|\.\w))/.test(text);
  return startsWithName ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
