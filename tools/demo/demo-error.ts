/** An error that stops the demo. Its message explains the cause and what to do. */
export class DemoError extends Error {
  override readonly name = "DemoError";
}
