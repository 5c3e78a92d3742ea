import { expect, test } from "vitest";
import { splitImage } from "#/tools/demo/target.ts";

test.each([
  ["example.com:5000/kvorum:dev", "example.com:5000/kvorum", "dev"],
  ["example.com:5000/kvorum", "example.com:5000/kvorum", "latest"],
  ["kvorum", "kvorum", "latest"],
])("the demo gives the image %s to the chart as %s and %s", (image, repository, tag) => {
  expect(splitImage(image)).toEqual({ repository, tag });
});
