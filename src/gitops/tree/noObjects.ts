/** Whether a YAML text has only comments, space and the markers of documents. */
export const isEmptyYaml = (text: string): boolean =>
  text.split(/[\r\n]/).every((line) => /^(---|\.\.\.)?\s*(#.*)?$/.test(line.trim()));
