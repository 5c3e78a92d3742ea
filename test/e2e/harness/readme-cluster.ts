import { manualPages } from "#/test/support/docs/manual.ts";

/** Applies the README's manifest as it stands, and returns the cluster once it is ready. */
export async function createReadmeCluster(test, writesPerSecond) {
  const { blocks } = manualPages().find(({ path }) => path === "README.md");
  await test.apply(blocks.find(({ language }) => language === "yaml").text);
  const cluster = test.observe("example", writesPerSecond);
  await cluster.waitUntilSettled(3);
  return cluster;
}
