/** Files whose content only a filter of Git can produce. Flux runs no filter. */
import type { ArtifactFile } from "./artifact";
import { FluxBuildError } from "./commands";

const HEAD_BYTES = 1024;
const RENORMALIZE = "take it out of the filter in .gitattributes, run git add --renormalize on it";

const FORMATS = [
  {
    start: /^version https:\/\/git-lfs\S+\r?\n(ext-.*\r?\n)*oid sha256:/,
    what: "is in Git LFS, so Flux gets only its pointer",
    remedy: `run git lfs pull, ${RENORMALIZE}, and commit both`,
  },
  {
    start: /^\0GITCRYPT\0/,
    what: "is encrypted by git-crypt, which Flux cannot decrypt",
    remedy: `encrypt it with sops instead, ${RENORMALIZE}, and commit both`,
  },
];

/** The content of a file that Flux reads. Throws a FluxBuildError if Flux cannot use it. */
export function readForFlux(file: ArtifactFile): Buffer {
  const content = file.read();
  const head = content.toString("latin1", 0, HEAD_BYTES);
  const format = FORMATS.find(({ start }) => start.test(head));
  if (format === undefined) return content;
  throw new FluxBuildError(`${file.shown} ${format.what}; ${format.remedy}`);
}
