import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";

// Node decodes arguments and environment variables as UTF-8, and replaces each invalid byte with U+FFFD. Different keys
// or paths can then become the same string. This module reads the original bytes from /proc/self.

const REPLACEMENT_CHARACTER = "\ufffd";
/**
 * The offset that is added to a byte of 0x80 or above to encode it as a lone surrogate. This lets arbitrary bytes pass
 * through the argument parser in a string. The offset by itself marks bytes that cannot be recovered.
 */
const ESCAPE_OFFSET = 0xdc00;

/**
 * Returns `args`, which must be the process's last arguments, with their original bytes preserved. Use `argumentBytes`
 * to get the bytes of an argument.
 *
 * An argument that is not valid UTF-8 is returned as a string with lone surrogates, which is not well-formed. The same
 * applies to an argument whose bytes cannot be recovered. For such an argument, `argumentBytes` returns undefined.
 */
export function rawArguments(args: readonly string[]): readonly string[] {
  if (!args.some((arg) => arg.includes(REPLACEMENT_CHARACTER))) return args;
  const raw = readProcStrings("cmdline").slice(-args.length);
  return args.map((arg, index) => preserveBytes(arg, raw[index]));
}

/** Returns the bytes that the user typed, or undefined if they cannot be recovered. */
export function argumentBytes(arg: string): Uint8Array | undefined {
  if (arg.isWellFormed()) return Buffer.from(arg);
  if (arg.includes(String.fromCharCode(ESCAPE_OFFSET))) return undefined;
  return Uint8Array.from({ length: arg.length }, (_, index) => arg.charCodeAt(index) & 0xff);
}

/**
 * Returns an error message if one of these arguments, or an environment variable with this prefix, is not valid UTF-8.
 * Otherwise returns undefined.
 */
export function validateUtf8Arguments(args: readonly string[], variablePrefix: string): string | undefined {
  const arg = args.find((text) => !text.isWellFormed());
  const subject =
    arg === undefined ? findInvalidVariable(variablePrefix) : `the argument ${JSON.stringify(arg.toWellFormed())}`;
  return subject && `${subject} is not valid UTF-8: convert it, or reach a file through a symbolic link`;
}

function findInvalidVariable(prefix: string): string | undefined {
  return Object.entries(process.env).find(([name, value = ""]) => {
    if (!name.startsWith(prefix) || !value.includes(REPLACEMENT_CHARACTER)) return false;
    const raw = readProcStrings("environ").find((entry) => entry.toString().startsWith(`${name}=`));
    return !preserveBytes(`${name}=${value}`, raw).isWellFormed();
  })?.[0];
}

function preserveBytes(text: string, raw: Buffer | undefined): string {
  if (!text.includes(REPLACEMENT_CHARACTER)) return text;
  const hasOriginalBytes = raw?.toString() === text;
  if (hasOriginalBytes && !isUtf8(raw))
    return Array.from(raw, (byte) => String.fromCharCode(byte < 0x80 ? byte : ESCAPE_OFFSET + byte)).join("");
  // If the original bytes are valid UTF-8, the user typed U+FFFD itself. The exception is a process that npm or npx
  // started, because they also run on Node and may already have replaced invalid bytes.
  if (hasOriginalBytes && process.env["npm_command"] === undefined) return text;
  return text.replaceAll(REPLACEMENT_CHARACTER, String.fromCharCode(ESCAPE_OFFSET));
}

/** Reads the NUL-terminated strings of a file in /proc/self. Returns an empty list on a system without /proc. */
function readProcStrings(file: "cmdline" | "environ"): readonly Buffer[] {
  try {
    const strings = readFileSync(`/proc/self/${file}`, "latin1").split("\0").slice(0, -1);
    return strings.map((text) => Buffer.from(text, "latin1"));
  } catch {
    return [];
  }
}
