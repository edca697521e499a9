/** The limits of the YAML that users write: site files and GitOps trees. Pure. */
import { CST, Lexer, Parser } from "yaml";
import type { LineCounter } from "yaml";
import { BYTES_PER_MIB } from "../../contract/sizes";

export const YAML_LIMITS = {
  bytes: 4 * BYTES_PER_MIB,
  /** Keys, values, comments and punctuation. They, not the bytes, take the parser's memory. */
  tokens: 1_000_000,
  /** Maps and lists inside each other, also through aliases. */
  depth: 100,
  /** The keys and values that all aliases together repeat. */
  aliasNodes: 250_000,
  aliasCharacters: 16 * BYTES_PER_MIB,
  /** Whether line breaks and indentation count as tokens. */
  countsLayout: false,
};

/** Manifests need more: the CRDs of the Prometheus operator alone have 4 MiB. */
export const MANIFEST_LIMITS = {
  ...YAML_LIMITS,
  bytes: 16 * BYTES_PER_MIB,
  tokens: 2_000_000,
  depth: 200,
  countsLayout: true,
};

/** Parses a text, but throws `errorOf` a limit before the library runs out of stack or memory. */
export function* limitedYamlTokens(
  limits: typeof YAML_LIMITS,
  text: string,
  lines: LineCounter,
  errorOf: (limit: "tokens" | "depth", offset: number) => Error,
): Generator<CST.Token, void> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    const isBlank = limits.countsLayout ? lexeme === " " : lexeme.trim() === "";
    if (lexeme !== CST.SCALAR && !isBlank) count++;
    if (count > limits.tokens) throw errorOf("tokens", parser.offset);
    yield* parser.next(lexeme);
    // The stack also has the document and a scalar.
    if (parser.stack.length > limits.depth + 2) throw errorOf("depth", parser.offset);
  }
  yield* parser.end();
}
