/** Formats a size in MiB, such as `4.2 MiB`. */
export function mebibytes(bytes: number, decimals = 1): string {
  return `${(bytes / 2 ** 20).toFixed(decimals)} MiB`;
}
