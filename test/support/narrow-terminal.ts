/** Sets the terminal width that tables see. Returns a function that restores it. */
export function narrowTo(columns: number): () => void {
  const before = process.stdout.columns;
  process.stdout.columns = columns;
  return () => {
    process.stdout.columns = before;
  };
}
