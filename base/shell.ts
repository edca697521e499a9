/** One word of a POSIX shell, in single quotes. Pure. */
export const shellQuoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
