# A tag such as v1.2.0 publishes the archives, and the web site.
name: release
on: {push: {tags: ['v*']}}
permissions: {contents: write, pages: write, id-token: write}
jobs:
  release:
    runs-on: ubuntu-latest
    environment: {name: github-pages, url: '${{ steps.published.outputs.page_url }}'}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x} # go.mod would select 1.27.0, without later fixes
      - id: pages
        uses: actions/configure-pages@v5
      - run: .ci/release "$GITHUB_REF_NAME" release '${{ steps.pages.outputs.base_url }}'
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes release/ksim-* release/SHA256SUMS
        env: {GH_TOKEN: '${{ github.token }}'}
      - uses: actions/upload-pages-artifact@v3
        with: {path: release/site}
      - id: published
        uses: actions/deploy-pages@v4
