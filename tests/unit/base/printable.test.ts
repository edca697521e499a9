/** Text in the messages of Pulumi's engine. tests/kube/engineText.test.ts has the real engine. */
import { toEngineText, unescapeEngineText } from "../../../src/base/printable";
import { RunError } from "../../../components/sdk/messages";

test.each(["<{% url 'stop' %}>", "<{%reset%}>", "a <{%", "<{<{%%", "a\n<{%\n%}>", "{{ a }} 5%"])(
  "%j has no colour directive for the engine, and comes back from its events",
  (text) => {
    const sent = toEngineText(text);
    expect(sent).not.toContain("<{%");
    expect(toEngineText(sent)).toBe(sent);
    expect(new RunError(text).message).toBe(sent);
    expect(unescapeEngineText(`<{%fg 1%}>${sent}<{%reset%}>`)).toBe(text);
  },
);
