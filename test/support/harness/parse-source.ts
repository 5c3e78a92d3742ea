import { API } from "typescript/sync";

let compiler: API | undefined;

/** Parses a script in the compiler's process, which ends with this one. Dispose of the result to free its tree there. */
export function parseSource(path: string, text: string) {
  compiler ??= new API();
  return compiler.createSourceFile(path, text);
}
