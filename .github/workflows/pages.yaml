# Builds the manual's site, tests it in a browser, and publishes that of main. The source of GitHub Pages must be set to
# "GitHub Actions" in the repository's settings.
name: pages

on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      # The site's path is the repository's name, or empty under a custom domain.
      - id: pages
        if: github.ref == 'refs/heads/main'
        uses: actions/configure-pages@v6
      - run: npm ci
      # The runner has Chromium.
      - name: Build and test the site
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
        run: npm run verify -- site --base "$BASE_PATH/"
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: screenshots
          path: tools/site/dist/screenshots
      - if: github.ref == 'refs/heads/main'
        uses: actions/upload-pages-artifact@v5
        with:
          path: tools/site/dist/site

  # This is a separate job, so that the site's packages never have a token that can publish.
  publish:
    if: github.ref == 'refs/heads/main'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
