/** Messages and help have one word for each thing. */
import { execFileSync } from "node:child_process";
import * as ts from "typescript";
import { checkout } from "../../dev/lab/paths";
import { read } from "../documents";

const FOLDERS =
  "base cli clients components contract evaluation gitops observation operations provider site";

/** The word to use -> what it replaces. Names such as `claim-backups` are no words. */
const FORMER_WORDS = {
  "PVC or tenancy": /(?<![\w-])(--)?claims?(?![\w=-])/i,
  bucket: /\b(the|a|its|same|your) store\b/i,
  "temporary cluster or replica":
    /\b(a|each|all|no|earlier|free|expired|(all|of|keeps) 0) cop(y|ies)\b(?! (of|to)\b)/i,
  permanent: /\blasting\b/i,
};

const ALLOWED = [
  // A value in the code, and two texts that the plan hash covers.
  /^maybe a copy$|^retained volumes stay so|^its store paths may/,
  // Copies of closures.
  /each build and each copy/,
];

/** The string literals that are no single names. A template has 0 for each of its values. */
function listTexts(source: string): string[] {
  const texts: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node)) {
      const isCounted = ts.isCallExpression(node.parent) && /^plural\(/.test(node.parent.getText());
      if (isCounted || / |^[A-Z]/.test(node.text)) texts.push(node.text);
    } else if (ts.isTemplateExpression(node)) {
      texts.push([node.head.text, ...node.templateSpans.map((one) => one.literal.text)].join("0"));
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest, true));
  return texts;
}

const findFormerWords = (source: string): string[] =>
  listTexts(source)
    .filter((text) => !ALLOWED.some((allowed) => allowed.test(text)))
    .flatMap((text) =>
      Object.entries(FORMER_WORDS)
        .filter(([, former]) => former.test(text))
        .map(([word]) => `say ${word}: ${text}`),
    );

test.each(["`the claim ${name}`", 'plural(2, "claim")', '"in the store"', "`all ${count} copies`"])(
  "%s is found",
  (source) => expect(findFormerWords(source)).toHaveLength(1),
);

test("no text of the product has a former word", () => {
  const paths = FOLDERS.split(" ").map((folder) => `${folder}/*.ts`);
  const grep = [
    "grep",
    "--untracked",
    "-liwE",
    "claims?|store|copy|copies|lasting",
    "--",
    ...paths,
  ];
  const files = execFileSync("git", grep, { cwd: checkout, encoding: "utf8" }).trim().split("\n");
  const found = files.flatMap((file) =>
    findFormerWords(read(file)).map((fault) => `${file}: ${fault}`),
  );
  expect(found).toEqual([]);
});
