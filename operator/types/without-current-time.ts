/** Removes the current time from the error about a certificate's validity, so that a condition's message is stable. */
export function withoutCurrentTime(message: string): string {
  return message.replace(/current time \S+ is/, "the current time is");
}
