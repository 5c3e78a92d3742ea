/**
 * Thrown when the server rejects a watch, because the user lacks permission, the request is invalid, or the tenant has
 * too many watches. An immediate retry does not help.
 */
export class WatchRefusedError extends Error {
  override readonly name = "WatchRefusedError";

  constructor(reason: string) {
    super(`the watch was refused: ${reason === "" ? "the server gave no reason" : reason}`);
  }
}
