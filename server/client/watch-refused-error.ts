/**
 * Thrown when the server rejects a watch, because the user lacks permission or the request is invalid. A retry does not
 * help.
 */
export class WatchRefusedError extends Error {
  override readonly name = "WatchRefusedError";

  constructor(reason: string) {
    super(`the watch was refused: ${reason === "" ? "the server gave no reason" : reason}`);
  }
}
