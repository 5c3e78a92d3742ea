/** The result of one search by spin's verifier. */
export type SearchResult =
  | { readonly kind: "holds"; readonly states: number }
  | { readonly kind: "violated"; readonly assertion: string }
  | { readonly kind: "incomplete"; readonly reason: string };

/** The verifier reports these with "errors: 0" and the exit code 0, although it has left out states. */
const INCOMPLETE = /max search depth too small|out of memory|reached -DMEMLIM bound|Search not completed/;

/** Reads the verifier's output. A search counts as a proof only if it has visited every state. */
export function parseSearchResult(output: string): SearchResult {
  const assertion = /^pan:\d+: assertion violated (.*) \(at depth \d+\)$/m.exec(output)?.[1];
  // The verifier reports a mistake in the model's own indexes as a violation too.
  if (assertion !== undefined && !assertion.includes("invalid array index")) return { kind: "violated", assertion };
  const reason = /^pan:\d+: (.*)$/m.exec(output)?.[1] ?? INCOMPLETE.exec(output)?.[0];
  if (reason !== undefined) return { kind: "incomplete", reason };
  const states = /^ *([\d.e+]+) states, stored/m.exec(output)?.[1];
  if (states === undefined || !/errors: 0$/m.test(output)) return { kind: "incomplete", reason: output.trim() };
  return { kind: "holds", states: Number(states) };
}
