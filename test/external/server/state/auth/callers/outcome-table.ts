import { must } from "#/server/lib/base/assert.ts";

/** The outcome when the server closes the connection without reading the request. */
export const REFUSED = "the connection is closed";

/**
 * The abbreviation of each outcome in the formatted table. A trailing quote character distinguishes variants of the
 * same error, such as the same message with a different code.
 */
const ABBREVIATIONS: Readonly<Record<string, string>> = {
  [REFUSED]: "-",
  "7 etcdserver: permission denied": "denied",
  "2 etcdserver: permission denied": "denied'",
  "canceled: rpc error: code = PermissionDenied desc = etcdserver: permission denied": 'denied"',
  "9 etcdserver: user name not found": "no user",
  "3 etcdserver: user name is empty": "no name",
  "2 etcdserver: user name is empty": "no name'",
  "canceled: rpc error: code = InvalidArgument desc = etcdserver: user name is empty": 'no name"',
  "16 etcdserver: invalid auth token": "no token",
  "2 etcdserver: invalid auth token": "no token'",
  "canceled: rpc error: code = Unauthenticated desc = etcdserver: invalid auth token": 'no token"',
  "9 etcdserver: can only promote a learner member which is in sync with leader": "not yet",
  "3 etcdserver: given member URLs are invalid": "bad URL",
  "9 kvorum: the change to the standby is refused: the switchover's number must be above 0": "number",
  "5 etcdserver: member not found": "absent",
  "HTTP 400 CommonName of client sending a request against gateway will be ignored and not used as expected": "named",
  "12 Method Not Allowed": "405",
  "HTTP 404 404 page not found": "404",
  "HTTP 404 membership: ID not found": "absent'",
  "HTTP 400 error unmarshalling request": "unread",
  "HTTP 412 incompatible version": "version",
  "HTTP 412 cluster ID mismatch": "cluster",
};

/**
 * A table with one row per request and one column per caller. Each cell holds an outcome, which is a short description
 * of the server's response.
 */
export interface OutcomeTable {
  readonly title: string;
  readonly callers: readonly string[];
  readonly rows: readonly { readonly request: string; readonly outcomes: readonly string[] }[];
}

/** A case in which Kvorum's response intentionally differs from etcd's. */
export interface DeliberateDifference {
  readonly request: RegExp;
  /** The affected caller. If unset, the difference applies to all callers. */
  readonly caller?: string;
  readonly reason: string;
}

/**
 * Lists the outcomes that differ from etcd's without a declared reason, and the declared differences that did not
 * occur.
 */
export function findDifferences(
  etcdTables: readonly OutcomeTable[],
  kvorumTables: readonly OutcomeTable[],
  declaredDifferences: readonly DeliberateDifference[],
): readonly string[] {
  const unused = new Set(declaredDifferences);
  const unexplained = kvorumTables.flatMap(({ callers, rows }, tableIndex) =>
    rows.flatMap(({ request, outcomes }, row) =>
      outcomes.flatMap((outcome, column) => {
        const expected = etcdTables[tableIndex]?.rows[row]?.outcomes[column];
        if (outcome === expected) return [];
        const caller = callers[column] ?? "";
        const declared = declaredDifferences.find(
          (difference) => difference.request.test(request) && (difference.caller ?? caller) === caller,
        );
        if (declared) unused.delete(declared);
        return declared ? [] : [`${request}, sent by ${caller}: ${outcome}, at etcd ${String(expected)}`];
      }),
    ),
  );
  return [...unexplained, ...[...unused].map(({ reason }) => `declared difference did not occur: ${reason}`)];
}

/** Formats the tables as text, preceded by a legend of the abbreviations that they use. */
export function formatTables(tables: readonly OutcomeTable[]): string {
  const outcomes = new Set(tables.flatMap(({ rows }) => rows.flatMap((row) => row.outcomes)));
  const abbreviations = Object.entries(ABBREVIATIONS).filter(([outcome]) => outcomes.has(outcome));
  const legend = abbreviations.map(([outcome, abbreviation]) => `  ${abbreviation.padEnd(11)}${outcome}`);
  return [legend.join("\n"), ...tables.map(formatTable)].join("\n\n");
}

/** Formats one table. Each column is headed by its caller's name, one word per line. */
function formatTable({ title, callers, rows }: OutcomeTable): string {
  const headerWords = callers.map((name) => name.split(" "));
  const height = Math.max(...headerWords.map((words) => words.length));
  const headerLines = Array.from({ length: height }, (_, line) => [
    line === height - 1 ? title : "",
    ...headerWords.map((words) => words[line - height + words.length] ?? ""),
  ]);
  const lines = [
    ...headerLines,
    ...rows.map(({ request, outcomes }) => [request, ...outcomes.map((outcome) => ABBREVIATIONS[outcome] ?? outcome)]),
  ];
  const widths = must(lines[0], "a table has a header").map((_, column) =>
    Math.max(...lines.map((cells) => cells[column]?.length ?? 0)),
  );
  return lines
    .map((cells) =>
      cells
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}
