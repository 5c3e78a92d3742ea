import type * as Yaml from "yaml";

/** The characters that word processors and web pages put in place of plain ones, each with its name and the remedy. */
const LOOK_ALIKES: readonly (readonly [RegExp, string])[] = [
  [/[\u2018-\u201F«»‹›]/, `a typographic quote: replace it with " or '`],
  [/[\u2010-\u2015\u2212]/, "a typographic dash: replace it with -"],
  [/(?! )\p{Z}/u, "a special space: replace it with a plain one"],
  [/\p{Cf}/u, "an invisible character: remove it"],
  [/(?<=[A-Za-z])[\u0300-\u036F]/, "a separate accent: use the accented letter"],
];

/** An editor shows these as the end of a line, but a comment continues after them. */
const LINE_BREAK = /[\v\f\u0085\u2028\u2029]/;

/**
 * The places where such a character in a flag's value is a mistake: a quote that no shell has removed, a space or an
 * invisible character at either end of a list's item, and a space that joins the next flag or variable to the value.
 */
const MISPLACED =
  /^[\u2018-\u201F]|(?<=^|,)(?! )[\p{Z}\p{Cf}]|(?! )[\p{Z}\p{Cf}](?=$|,|[-\u2010-\u2015\u2212]+[a-z]|ETCD_)/u;

export interface LookAlike {
  readonly offset: number;
  readonly problem: string;
}

/**
 * Finds a character in YAML's keys and values that its author probably did not mean. A key or a user name with such a
 * character would silently match nothing. Call it before you report syntax errors, which do not show the character.
 */
export function findLookAlike(
  text: string,
  documents: readonly Yaml.Document.Parsed[],
  { visit }: Pick<typeof Yaml, "visit">,
): LookAlike | undefined {
  const lineBreak = LINE_BREAK.exec(text);
  let found = lineBreak
    ? inYaml(describe(lineBreak, "a special line break: replace it with a plain one"), 0)
    : undefined;
  for (const document of documents) {
    visit(document, {
      Scalar(_, { range }) {
        const [start = 0, end = 0] = range ?? [];
        const match = found ? undefined : firstLookAlike(text.slice(start, end));
        if (match) found = inYaml(match, start);
      },
    });
  }
  return found;
}

/** Returns the problem with the name of a variable, if it has such a character. */
export function lookAlikeInName(name: string): string | undefined {
  return firstLookAlike(name)?.problem;
}

/** Returns the problem with a flag's value. A command line has no escapes, so a path may have such a character inside. */
export function lookAlikeInValue(text: string): string | undefined {
  return lookAlikeInName(MISPLACED.exec(text)?.[0] ?? "");
}

interface Match extends LookAlike {
  readonly hex: string;
}

function firstLookAlike(source: string): Match | undefined {
  for (const [pattern, description] of LOOK_ALIKES) {
    const match = pattern.exec(source);
    if (match) return describe(match, description);
  }
  return undefined;
}

function describe(match: RegExpExecArray, description: string): Match {
  const hex = (match[0].codePointAt(0) ?? 0).toString(16).padStart(4, "0");
  return { offset: match.index, hex, problem: `U+${hex.toUpperCase()} is ${description}` };
}

function inYaml({ offset, hex, problem }: Match, start: number): LookAlike {
  const escape = hex.length > 4 ? `\\U${hex.padStart(8, "0")}` : `\\u${hex}`;
  return { offset: start + offset, problem: `${problem}, or write ${escape} in double quotes if you mean it` };
}
