# Runs each step of the nightly list, or of the prerelease list, in jobs of its own. See docs/internals/testing.md.
name: nightly
run-name: ${{ inputs.list || 'nightly' }} of ${{ inputs.ref || github.sha }}

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      ref:
        description: The branch, tag or full commit hash to test. Defaults to the head of the workflow's branch.
        type: string
      list:
        description: The list of steps. It also names the commit status.
        type: choice
        options: [nightly, prerelease]
        default: nightly

permissions:
  contents: read

env:
  LIST: ${{ inputs.list || 'nightly' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      commit: ${{ steps.commit.outputs.commit }}
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ inputs.ref || github.sha }}
          persist-credentials: false
      # A branch can move during the run, so the other jobs get the commit.
      - id: commit
        run: echo "commit=$(git rev-parse HEAD)" >> "$GITHUB_OUTPUT"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - id: list
        run: |
          jobs=$(node tools/verify/nightly-jobs.ts "$LIST")
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"
      # A new release is no fault of the tested commit, so this step never fails the run.
      - name: Warn of pinned versions that are outdated
        continue-on-error: true
        timeout-minutes: 7
        run: node tools/verify/warn-of-newer-pins.ts

  verify:
    name: ${{ matrix.name }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.jobs) }}
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ needs.plan.outputs.commit }}
          # Some steps build earlier commits.
          fetch-depth: 0
          persist-credentials: false
      # The tested commit may be unreviewed, so it writes no cache that another workflow reads.
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      # setup-java installs no Maven, so the runner's Maven downloads the one that the Java client requires.
      - name: Install Maven 3.10
        working-directory: ${{ runner.temp }}
        run: |
          mvn -B -q dependency:copy -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=maven
          tar -xzf maven/*.tar.gz -C maven --strip-components=1
          echo "$PWD/maven/bin" >> "$GITHUB_PATH"
      # GitHub promises only 14 GB of free disk. Go's caches, the images and the clusters' volumes share it.
      - name: Remove the SDKs that no step uses
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet /usr/local/.ghcup
      # The runner has the other programs, such as gcc. The throwaway Kubernetes installs its own.
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends age haproxy nginx skopeo spin strace zstd
      - run: npm ci
      - name: Run the steps
        env:
          STEPS: ${{ matrix.steps }}
        run: |
          read -ra steps <<< "$STEPS"
          sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" npm run verify -- programs "${steps[@]}"

  # The run itself belongs to the commit of the workflow's branch, so the tested commit gets a status. This is a separate
  # job, so that the tested code never has a token that can write one.
  report:
    if: ${{ !cancelled() && needs.plan.outputs.commit != '' }}
    needs: [plan, verify]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      statuses: write
    steps:
      - name: Set the status of the tested commit
        env:
          GH_TOKEN: ${{ github.token }}
          COMMIT: ${{ needs.plan.outputs.commit }}
          STATE: ${{ needs.verify.result == 'success' && 'success' || 'failure' }}
        run: |
          gh api "repos/$GITHUB_REPOSITORY/statuses/$COMMIT" --raw-field "context=$LIST" --raw-field "state=$STATE" \
            --raw-field "target_url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID"
