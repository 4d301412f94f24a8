// Receives the files that the user drops onto the page or selects in the file dialog.

import { byId } from './elements.ts';

export function listenForFiles(onFiles: (files: readonly File[]) => void): void {
  const chooser = byId('files', HTMLInputElement);
  chooser.addEventListener('change', () => {
    const files = [...(chooser.files ?? [])];
    chooser.value = '';
    onFiles(files);
  });
  const overlay = byId('drop');
  document.addEventListener('dragover', (event) => {
    event.preventDefault();
    overlay.hidden = false;
  });
  document.addEventListener('dragleave', (event) => {
    if (event.relatedTarget === null) overlay.hidden = true;
  });
  document.addEventListener('drop', (event) => {
    event.preventDefault();
    overlay.hidden = true;
    onFiles([...(event.dataTransfer?.files ?? [])]);
  });
}
