import { isBuiltin } from "node:module";

/** The only packages that the npm package and the image install. They hold native code. */
const NATIVE_MODULES = ["leveldown", "leveldown/binding.js", "@node-rs/crc32"];
/** `ws` works without its two accelerators. The AWS SDK only quotes the import of its native signer in an error message. */
const OPTIONAL_MODULES = ["bufferutil", "utf-8-validate", "@aws-sdk/signature-v4-crt"];

/** The forms in which bundled code loads a module by name. */
const LOAD_PATTERNS = [
  /(?:require[\w$]{0,4}(?:\(\)\)?)?|\bimport)\("([\w@][\w@/.:-]{0,200})"\)/g,
  /createRequire\b.{0,120}\)\("([\w@][\w@/.:-]{0,200})"\)/g,
  /^(?:import |(?:import|export) .{1,2000} from )"([\w@][\w@/.:-]{0,200})";$/gm,
];

/**
 * Returns the packages that bundled code would load from node_modules, although an installation lacks them. Such code
 * works in a checkout, so most tests would not notice.
 */
export function unbundledImports(code: string): readonly string[] {
  const names = LOAD_PATTERNS.flatMap((pattern) => Array.from(code.matchAll(pattern), ([, name = ""]) => name));
  return [...new Set(names)].filter(
    (name) => !isBuiltin(name) && !NATIVE_MODULES.includes(name) && !OPTIONAL_MODULES.includes(name),
  );
}
