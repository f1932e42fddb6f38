/**
 * Lists the licenses of bundled software whose packages include no license file: the runtime and the libraries that it
 * links, and the code compiled into the packaged Lua. Where a component offers a choice of licenses, only the chosen
 * one is listed.
 */

export type Part = readonly [
  name: string,
  source: string,
  /** Identifiers of the SPDX License List. */
  licenses: readonly string[],
  ...notices: string[],
];

const MIT = ["MIT"];
const APACHE = ["Apache-2.0"];
const BSD_2 = ["BSD-2-Clause"];
const BSD_3 = ["BSD-3-Clause"];

// biome-ignore format: a table
export const LUA_PARTS: readonly Part[] = [
  ["Lua 5.1, with changes", "https://www.lua.org", MIT, "Copyright (C) 1994-2012 Lua.org, PUC-Rio."],
  ["Emscripten's library", "https://emscripten.org", MIT, "Copyright (c) 2010-2014 Emscripten authors"],
  ["musl", "https://musl.libc.org", MIT, "Copyright (c) 2005-2020 Rich Felker, et al."],
];

/** The build stops if Bun's documentation names a linked library that is not in this table. */
// biome-ignore format: a table
export const RUNTIME_PARTS: readonly Part[] = [
  ["Bun", "https://github.com/oven-sh/bun", MIT, "Copyright the authors of Bun"],
  ["JavaScriptCore and other parts of WebKit", "https://github.com/oven-sh/webkit", ["LGPL-2.0-or-later", ...BSD_2],
    "Copyright Apple Inc. and the other authors of WebKit"],
  ["tinycc", "https://github.com/oven-sh/tinycc", ["LGPL-2.1-or-later"],
    "Copyright Fabrice Bellard and the other authors of TinyCC"],
  ["boringssl", "https://boringssl.googlesource.com/boringssl", [...APACHE, "OpenSSL", "ISC"],
    "Copyright the BoringSSL Authors and the OpenSSL Project Authors"],
  ["brotli", "https://github.com/google/brotli", MIT, "Copyright (c) 2009, 2010, 2013-2016 by the Brotli Authors."],
  ["c-ares", "https://github.com/c-ares/c-ares", MIT,
    "Copyright (c) 1998 Massachusetts Institute of Technology",
    "Copyright (c) 2007 - 2023 Daniel Stenberg with many contributors"],
  ["esbuild, ported", "https://github.com/evanw/esbuild", MIT, "Copyright (c) 2020 Evan Wallace"],
  ["HdrHistogram_c", "https://github.com/HdrHistogram/HdrHistogram_c", BSD_2,
    "Copyright (c) 2012, 2013, 2014 Gil Tene", "Copyright (c) 2014 Michael Barker", "Copyright (c) 2014 Matt Warren"],
  ["highway", "https://github.com/google/highway", APACHE, "Copyright Google LLC"],
  ["libarchive", "https://github.com/libarchive/libarchive", BSD_2, "Copyright (c) 2003-2018 Tim Kientzle and others"],
  ["libbase64", "https://github.com/aklomp/base64", BSD_2,
    "Copyright (c) 2005-2007, Nick Galbreath", "Copyright (c) 2015-2017, Wojciech Mula",
    "Copyright (c) 2016-2017, Matthieu Darbois", "Copyright (c) 2013-2022, Alfred Klomp"],
  ["libdeflate", "https://github.com/ebiggers/libdeflate", MIT, "Copyright 2016 Eric Biggers"],
  ["libicu", "https://github.com/unicode-org/icu", ["Unicode-3.0", "ICU"],
    "Copyright (C) 2016 and later: Unicode, Inc. and others.",
    "Copyright (c) 1995-2016 International Business Machines Corporation and others"],
  ["libjpeg-turbo", "https://github.com/libjpeg-turbo/libjpeg-turbo", [...BSD_3, "IJG", "Zlib"],
    "Copyright (C) 1991-2026 The libjpeg-turbo Project and many others",
    "This software is based in part on the work of the Independent JPEG Group."],
  ["libspng", "https://github.com/randy408/libspng", [...BSD_2, "libpng-2.0"], "Copyright (c) 2018-2021, Randy"],
  ["libuv", "https://github.com/libuv/libuv", MIT, "Copyright (c) 2015-present libuv project contributors."],
  ["libwebp", "https://github.com/webmproject/libwebp", BSD_3, "Copyright (C) 2010, Google Inc. All rights reserved."],
  ["Lightning CSS, in parts", "https://github.com/parcel-bundler/lightningcss", ["MPL-2.0"]],
  ["llhttp", "https://github.com/nodejs/llhttp", MIT, "Copyright Fedor Indutny, 2018."],
  ["lol-html", "https://github.com/cloudflare/lol-html", BSD_3, "Copyright (C) 2019, Cloudflare, Inc."],
  ["ls-hpack", "https://github.com/litespeedtech/ls-hpack", MIT, "Copyright (c) 2018 LiteSpeed Technologies Inc"],
  ["ls-qpack", "https://github.com/litespeedtech/ls-qpack", MIT,
    "Copyright (c) 2018 - 2021 LiteSpeed Technologies Inc"],
  ["lsquic", "https://github.com/litespeedtech/lsquic", [...MIT, ...BSD_3],
    "Copyright (c) 2017 - 2018 LiteSpeed Technologies Inc", "Copyright The Chromium Authors"],
  ["mimalloc", "https://github.com/microsoft/mimalloc", MIT,
    "Copyright (c) 2018-2025 Microsoft Corporation, Daan Leijen"],
  ["Node.js, in parts", "https://github.com/nodejs/node", MIT,
    "Copyright Node.js contributors. All rights reserved.",
    "Copyright Joyent, Inc. and other Node contributors. All rights reserved."],
  ["picohttpparser", "https://github.com/h2o/picohttpparser", MIT,
    "Copyright (c) 2009-2014 Kazuho Oku, Tokuhiro Matsuno, Daisuke Murase, Shigeo Mitsunari"],
  ["rcedit", "https://github.com/electron/rcedit", MIT, "Copyright (c) 2013 GitHub Inc."],
  ["Rust's standard library", "https://github.com/rust-lang/rust", MIT, "Copyright (c) The Rust Project Contributors"],
  ["Servo, in parts", "https://github.com/servo/servo", ["MPL-2.0"]],
  ["simdutf", "https://github.com/simdutf/simdutf", APACHE, "Copyright 2021 The simdutf authors"],
  ["sqlite", "https://sqlite.org", ["blessing"]],
  ["stb_image", "https://github.com/nothings/stb", MIT, "Copyright (c) 2017 Sean Barrett"],
  ["TigerBeetle, in parts", "https://github.com/tigerbeetle/tigerbeetle", APACHE],
  ["TypeScript, in parts", "https://github.com/microsoft/TypeScript", APACHE, "Copyright (c) Microsoft Corporation"],
  ["uSockets", "https://github.com/uNetworking/uSockets", APACHE],
  ["uWebsockets", "https://github.com/uNetworking/uWebSockets", APACHE],
  ["xxHash", "https://github.com/Cyan4973/xxHash", BSD_2, "Copyright (c) 2012-2014 Yann Collet"],
  ["zlib-ng", "https://github.com/zlib-ng/zlib-ng", ["Zlib"], "(C) 1995-2025 Jean-loup Gailly and Mark Adler"],
  ["zstd", "https://github.com/facebook/zstd", BSD_3, "Copyright (c) Meta Platforms, Inc. and affiliates."],
];

/** Licenses, and the names of the parts that have them. */
type PartGroup = readonly [licenses: readonly string[], names: string];

/**
 * What Bun has ported for its compiler, linter and formatter. Source: `LICENSE.md` and `Cargo.toml` of its repository.
 */
// biome-ignore format: a table
const PORTS: readonly PartGroup[] = [
  [MIT, `acornjs/acorn ajv-validator/ajv angular/angular babel/babel biomejs/biome cvazac/eslint-plugin-react-perf
    dryoma/postcss-media-query-parser eslint-community/eslint-plugin-es-x eslint-community/eslint-plugin-n
    eslint-community/eslint-utils eslint-community/regexpp eslint/eslint eslint/eslintrc
    fisker/editorconfig-core-js-without-wasm fisker/git-hooks-list gkz/levn gkz/optionator glimmerjs/glimmer-vm
    graphql/graphql-js import-js/eslint-plugin-import inspect-js/is-core-module jacobsandlund/uucode
    jest-community/eslint-plugin-jest jestjs/jest jonschlinkert/is-extglob JoshuaKGoldberg/ts-api-utils
    jsx-eslint/eslint-plugin-jsx-a11y jsx-eslint/eslint-plugin-react jsx-eslint/jsx-ast-utils kaelzhang/node-ignore
    keithamus/sort-package-json litejs/natural-compare-lite mathiasbynens/emoji-regex micromark/micromark
    micromatch/is-glob oxc-project/oxc oxc-project/tsgolint postcss/postcss
    postcss/postcss-selector-parser prettier/eslint-plugin-prettier prettier/prettier prettier/prettier-linter-helpers
    sindresorhus/eslint-plugin-unicorn sindresorhus/get-east-asian-width sindresorhus/globals
    sveltejs/prettier-plugin-svelte sveltejs/svelte tailwindlabs/prettier-plugin-tailwindcss
    tildeio/simple-html-tokenizer typescript-eslint/typescript-eslint vercel/next.js vitest-dev/eslint-plugin-vitest`],
  [APACHE, `A11yance/aria-query eslint/rewrite google/diff-match-patch ianvs/prettier-plugin-sort-imports
    jhchen/fast-diff microsoft/typescript-go trivago/prettier-plugin-sort-imports`],
  [["ISC"], "eslint-community/eslint-plugin-promise gulpjs/glob-parent handlebars-lang/handlebars-parser"],
  [BSD_2, "eslint/js"],
  [BSD_3, "estools/esquery v8/v8"],
];

/** The same for packages of npm. */
// biome-ignore format: a table
const PACKAGES: readonly PartGroup[] = [
  [MIT, `angular-estree-parser angular-html-parser narrow-emojis postcss-less postcss-scss
    postcss-values-parser yaml-unist-parser`],
  [["ISC"], "yaml"],
];

/** The libraries of Rust in Bun's `Cargo.lock`, without those that only build or test it. */
// biome-ignore format: a table
const CRATES: readonly PartGroup[] = [
  [MIT, `allocator-api2 arrayvec base64 bcrypt bitflags blake2 blake2b_simd block-buffer blowfish bstr bumpalo bytemuck
    byteorder cfg-if cipher cpufeatures crossbeam-utils crypto-common derive_more digest dtoa enum-map enumset
    equivalent errno generic-array getrandom hashbrown inout itoa keccak libc linux-raw-sys log memchr mime
    new_debug_unreachable oxc-toml phf precomputed-hash rust-argon2 rustc-hash rustix scopeguard servo_arc sha3
    siphasher smallvec sort-package-json stable_deref_trait strum thiserror typed-arena typenum zeroize`],
  [APACHE, "constant_time_eq"],
  [[...MIT, ...BSD_3], "encoding_rs"],
  [BSD_2, "arrayref"],
  [BSD_3, "subtle"],
  [["MPL-2.0"], "cssparser dtoa-short selectors"],
  [["Zlib"], "const_format foldhash konst"],
];

function partsOf(groups: readonly PartGroup[], place: string): Part[] {
  return groups.flatMap(([licenses, names]) =>
    names
      .split(/\s+/)
      .map((name): Part => [name, place + name, licenses, `Copyright the authors of ${name}`]),
  );
}

/** Parts that the documentation in Bun's package does not name. */
export const FURTHER_PARTS: readonly Part[] = [
  [
    "React Compiler and React's rules for ESLint, ported",
    "https://github.com/facebook/react",
    MIT,
    "Copyright (c) Meta Platforms, Inc. and affiliates.",
  ],
  ["LLVM's libc++abi, in parts", "https://github.com/llvm/llvm-project", APACHE],
  ...partsOf(PORTS, "https://github.com/"),
  ...partsOf(PACKAGES, "https://npmjs.com/package/"),
  ...partsOf(CRATES, "https://docs.rs/crate/"),
];
