import { expect, test } from "vitest";
import type { Job } from "../../../../operator/resources/kubernetes-objects.ts";
import { everyJob } from "../../../support/operator-jobs.ts";
import { BUCKET } from "../../../support/operator-objects.ts";

const OF_JOBS = { requests: { cpu: "100m" }, limits: { cpu: "2", memory: "512Mi", "ephemeral-storage": "4Gi" } };
const OF_MEMBERS = { requests: { memory: "2Gi" }, limits: { memory: "2Gi" } };

function resourcesOf({ spec }: Job) {
  const { initContainers = [], containers } = spec.template.spec;
  return [...initContainers, ...containers].map(({ resources }) => resources);
}

test("spec.jobs.resources of the store reaches every container of every Job", () => {
  const jobs = Object.values(everyJob({ ...BUCKET, jobs: { resources: OF_JOBS } }));
  expect(jobs.flatMap(resourcesOf)).toEqual(Array.from({ length: 7 }, () => OF_JOBS));
});

test("without the field no Job has a limit", () => {
  const all = Object.values(everyJob(BUCKET)).flatMap(resourcesOf);
  expect(all.filter((resources) => resources?.limits)).toEqual([]);
});

test("the container that builds the first member's data keeps the member's resources, so its node fits the member", () => {
  const { restore } = everyJob({ ...BUCKET, jobs: { resources: OF_JOBS } }, { resources: OF_MEMBERS });
  expect(resourcesOf(restore)).toEqual([OF_JOBS, OF_MEMBERS]);
});
