/** The operations that change no content, and may therefore overlap. */
const UNCHANGING = new Set(["read", "size", "exists", "list", "fillHole"]);

/**
 * Makes every operation of a simulated disk take an iteration of the event loop. The result lists the changes that
 * are still running, or during which another operation began. A crash could find those in any order.
 */
export function watchOrder(disk) {
  const [pending, unordered] = [new Set(), []];
  const end = () => [...unordered, ...Array.from(pending, ({ name }) => `${name}, then the end`)];
  disk.hook = async (operation, path) => {
    const change = { name: `${operation} ${path}` };
    for (const { name } of pending) unordered.push(`${name}, then ${change.name}`);
    if (!UNCHANGING.has(operation)) pending.add(change);
    await new Promise(setImmediate);
    pending.delete(change);
  };
  return end;
}
