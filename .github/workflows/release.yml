# For a tag such as v1.2.3: publishes the files of that release, and the apt source on the repository's Pages.
# CONTRIBUTING.md says what the owner of the repository sets up first.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release

jobs:
  build:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      # The clean roots need namespaces and mounts.
      options: --privileged
    steps:
      - name: Install git, without which the checkout is no clone
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git python3
      - uses: actions/checkout@v7
        with:
          # The test results name earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Compare the tag with the version
        run: |
          grep -qF "project(quorate VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt ||
            { echo "The tag $GITHUB_REF_NAME is not the version in CMakeLists.txt." && exit 1; }
      - uses: ./.github/actions/toolchain
      - name: Build and sign
        env:
          APT_SIGNING_KEY: ${{ secrets.APT_SIGNING_KEY }}
          GNUPGHOME: /run/signing
        run: |
          [ -n "$APT_SIGNING_KEY" ] || { echo "The repository has no secret APT_SIGNING_KEY." && exit 1; }
          git config --global --add safe.directory "$PWD"
          packaging/need sign
          mkdir -m 700 "$GNUPGHOME"
          printenv APT_SIGNING_KEY | gpg --batch --import
          unset APT_SIGNING_KEY
          key=$(gpg --with-colons --list-secret-keys | awk -F: '$1 == "fpr" {print $10; exit}')
          packaging/release --key "$key" build/release-files
          rm -r "$GNUPGHOME"
      - uses: actions/upload-artifact@v7
        with:
          name: release-files
          path: build/release-files
          if-no-files-found: error

  files:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release-files
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Quorate ${GITHUB_REF_NAME#v}" \
            --notes "Read the upgrade steps in CHANGELOG.md first." SHA256SUMS ./quorate* apt/quorate.asc

  source:
    needs: files
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release-files
      - uses: actions/upload-pages-artifact@v5
        with:
          path: apt
      - id: deploy
        uses: actions/deploy-pages@v5
