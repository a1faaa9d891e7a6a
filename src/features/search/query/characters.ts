/**
 * Sets of characters, each as the inside of a `[…]` in a regular expression. They are spelled out
 * because `\p{…}` grows with each version of Unicode, and all nodes must find the same words.
 */

/** White space, control characters, and halves of surrogate pairs that stand alone. */
export const spaces = setOf("0-20 7f-a0 1680 2000-200b 2028-2029 d800-dfff");

/**
 * Accents, the optional marks of Hebrew and Arabic, and invisible characters such as soft hyphens.
 * The marks of Indic scripts, Thai and Japanese are not here, because they tell words apart.
 */
export const ignored = setOf(`
  ad 300-36f 483-489 591-5bd 5bf 5c1-5c2 5c4-5c5 5c7 610-61a 61c 640 64b-65f 670 6d6-6ed 180b-180f
  1ab0-1aff 1dc0-1dff 200c-200f 202a-202e 2060-206f 20d0-20ff fe00-fe0f fe20-fe2f feff e0000-e01ef
`);

/**
 * The scripts in which no space marks the start of each word: Thai, Lao, Burmese, Korean, Khmer,
 * Japanese and Chinese.
 */
export const unspaced = setOf(`
  e00-eff 1000-109f 1100-11ff 1780-17ff 3005-3007 3040-312f 31f0-31ff 3400-9fff f900-faff 20000-3ffff
`);

/** The categories P and S of Unicode 14, and the whole blocks that get new symbols and emoji. */
export const punctuation = setOf(`
  21-2f 3a-40 5b-60 7b-7e a1-a9 ab-ac ae-b1 b4 b6-b8 bb bf d7 f7 2c2-2c5 2d2-2df 2e5-2eb 2ed 2ef-2ff
  375 37e 384-385 387 3f6 482 55a-55f 589-58a 58d-58f 5be 5c0 5c3 5c6 5f3-5f4 606-60f 61b 61d-61f
  66a-66d 6d4 6de 6e9 6fd-6fe 700-70d 7f6-7f9 7fe-7ff 830-83e 85e 888 964-965 970 9f2-9f3 9fa-9fb
  9fd a76 af0-af1 b70 bf3-bfa c77 c7f c84 d4f d79 df4 e3f e4f e5a-e5b f01-f17 f1a-f1f f34 f36 f38
  f3a-f3d f85 fbe-fc5 fc7-fcc fce-fda 104a-104f 109e-109f 10fb 1360-1368 1390-1399 1400 166d-166e
  169b-169c 16eb-16ed 1735-1736 17d4-17d6 17d8-17db 1800-180a 1940 1944-1945 19de-19ff 1a1e-1a1f
  1aa0-1aa6 1aa8-1aad 1b5a-1b6a 1b74-1b7e 1bfc-1bff 1c3b-1c3f 1c7e-1c7f 1cc0-1cc7 1cd3 1fbd
  1fbf-1fc1 1fcd-1fcf 1fdd-1fdf 1fed-1fef 1ffd-1ffe 2010-2027 2030-205e 207a-207e 208a-208e
  20a0-20cf 2100-2101 2103-2106 2108-2109 2114 2116-2118 211e-2123 2125 2127 2129 212e 213a-213b
  2140-2144 214a-214d 214f 218a-218b 2190-2bff 2ce5-2cea 2cf9-2cfc 2cfe-2cff 2d70 2e00-2e99
  2e9b-2ef3 2f00-2fd5 2ff0-2ffb 3001-3004 3008-3020 3030 3036-3037 303d-303f 309b-309c 30a0 30fb
  3190-3191 3196-319f 31c0-31e3 3200-321e 322a-3247 3250 3260-327f 328a-32b0 32c0-33ff 4dc0-4dff
  a490-a4c6 a4fe-a4ff a60d-a60f a673 a67e a6f2-a6f7 a700-a716 a720-a721 a789-a78a a828-a82b
  a836-a839 a874-a877 a8ce-a8cf a8f8-a8fa a8fc a92e-a92f a95f a9c1-a9cd a9de-a9df aa5c-aa5f
  aa77-aa79 aade-aadf aaf0-aaf1 ab5b ab6a-ab6b abeb fb29 fbb2-fbc2 fd3e-fd4f fdcf fdfc-fdff
  fe10-fe19 fe30-fe52 fe54-fe66 fe68-fe6b ff01-ff0f ff1a-ff20 ff3b-ff40 ff5b-ff65 ffe0-ffe6
  ffe8-ffee fffc-fffd 10100-10102 10137-1013f 10179-10189 1018c-1018e 10190-1019c 101a0 101d0-101fc
  1039f 103d0 1056f 10857 10877-10878 1091f 1093f 10a50-10a58 10a7f 10ac8 10af0-10af6 10b39-10b3f
  10b99-10b9c 10ead 10f55-10f59 10f86-10f89 11047-1104d 110bb-110bc 110be-110c1 11140-11143
  11174-11175 111c5-111c8 111cd 111db 111dd-111df 11238-1123d 112a9 1144b-1144f 1145a-1145b 1145d
  114c6 115c1-115d7 11641-11643 11660-1166c 116b9 1173c-1173f 1183b 11944-11946 119e2 11a3f-11a46
  11a9a-11a9c 11a9e-11aa2 11c41-11c45 11c70-11c71 11ef7-11ef8 11fd5-11ff1 11fff 12470-12474
  12ff1-12ff2 16a6e-16a6f 16af5 16b37-16b3f 16b44-16b45 16e97-16e9a 16fe2 1bc9c 1bc9f 1cf50-1cfc3
  1d000-1d0f5 1d100-1d126 1d129-1d164 1d16a-1d16c 1d183-1d184 1d18c-1d1a9 1d1ae-1d1ea 1d200-1d241
  1d245 1d300-1d356 1d6c1 1d6db 1d6fb 1d715 1d735 1d74f 1d76f 1d789 1d7a9 1d7c3 1d800-1d9ff
  1da37-1da3a 1da6d-1da74 1da76-1da83 1da85-1da8b 1e14f 1e2ff 1e95e-1e95f 1ecac 1ecb0 1ed2e
  1eef0-1eef1 1f000-1fb92 1fb94-1fbca
`);

/**
 * The runs of characters assigned in Unicode 14 in which some have a decomposition, a combining
 * class or a lower case. Unicode's stability policy keeps normal forms and case pairs as they are.
 */
export const stable = setOf(`
  0-377 37a-37f 384-38a 38c 38e-3a1 3a3-52f 531-556 559-58a 591-5c7 600-70d 70f-74a 7c0-7fa 7fd-82d
  840-85b 898-983 9bc-9c4 9cb-9ce 9dc-9dd 9df-9e3 9e6-9fe a32-a33 a35-a36 a3c a4b-a4d a59-a5c a5e
  abc-ac5 acb-acd b3c-b44 b47-b48 b4b-b4d b5c-b5d b92-b95 bca-bcd c3c-c44 c46-c48 c4a-c4d c55-c56
  cbc-cc4 cc6-cc8 cca-ccd d12-d44 d4a-d4f dca dd8-ddf e01-e3a e3f-e5b ea7-ebd ec8-ecd edc-edf
  f00-f47 f49-f6c f71-f97 f99-fbc fbe-fcc 1000-10c5 10c7 10cd 10d0-1248 135d-137c 13a0-13f5
  1700-1715 171f-1736 1780-17dd 1880-18aa 1930-193b 19de-1a1b 1a60-1a7c 1a7f-1a89 1ab0-1ace
  1b00-1b4c 1b50-1b7e 1b80-1bf3 1bfc-1c37 1c90-1cba 1cbd-1cc7 1cd0-1cfa 1d00-1f15 1f18-1f1d
  1f20-1f45 1f48-1f4d 1f50-1f57 1f59 1f5b 1f5d 1f5f-1f7d 1f80-1fb4 1fb6-1fc4 1fc6-1fd3 1fd6-1fdb
  1fdd-1fef 1ff2-1ff4 1ff6-1ffe 2000-2064 2066-2071 2074-208e 2090-209c 20a0-20c0 20d0-20f0
  2100-218b 2190-2426 2460-2b73 2b97-2cf3 2d6f-2d70 2d7f-2d96 2de0-2e5d 2e9b-2ef3 2f00-2fd5
  3000-303f 3041-3096 3099-30ff 3131-318e 3190-31e3 31f0-321e 3220-a48c a640-a6f7 a700-a7ca
  a7d0-a7d1 a7d5-a7d9 a7f2-a82c a880-a8c5 a8e0-a953 a980-a9cd aa5c-aac2 aadb-aaf6 ab30-ab6b
  ab70-abed ac00-d7a3 f900-fa6d fa70-fad9 fb00-fb06 fb13-fb17 fb1d-fb36 fb38-fb3c fb3e fb40-fb41
  fb43-fb44 fb46-fbc2 fbd3-fd8f fd92-fdc7 fdf0-fe19 fe20-fe52 fe54-fe66 fe68-fe6b fe70-fe74
  fe76-fefc ff01-ffbe ffc2-ffc7 ffca-ffcf ffd2-ffd7 ffda-ffdc ffe0-ffe6 ffe8-ffee 101d0-101fd
  102e0-102fb 10350-1037a 10400-1049d 104b0-104d3 1056f-1057a 1057c-1058a 1058c-10592 10594-10595
  10780-10785 10787-107b0 107b2-107ba 10a0c-10a13 10a38-10a3a 10a3f-10a48 10ac0-10ae6 10c80-10cb2
  10cfa-10d27 10eab-10ead 10f30-10f59 10f70-10f89 11000-1104d 11052-11075 1107f-110c2 11100-11134
  11150-11176 11180-111df 11213-1123e 112b0-112ea 1133b-11344 1134b-1134d 11366-1136c 11370-11374
  11400-1145b 1145d-11461 11480-114c7 115b8-115dd 11600-11644 11680-116b9 1171d-1172b 11800-1183b
  118a0-118f2 11937-11938 1193b-11946 119da-119e4 11a00-11a47 11a50-11aa2 11c38-11c45 11d3f-11d47
  11d93-11d98 16af0-16af5 16b00-16b45 16e40-16e9a 16ff0-16ff1 1bc9c-1bca3 1d129-1d1ea 1d200-1d245
  1d400-1d454 1d456-1d49c 1d49e-1d49f 1d4a2 1d4a5-1d4a6 1d4a9-1d4ac 1d4ae-1d4b9 1d4bb 1d4bd-1d4c3
  1d4c5-1d505 1d507-1d50a 1d50d-1d514 1d516-1d51c 1d51e-1d539 1d53b-1d53e 1d540-1d544 1d546
  1d54a-1d550 1d552-1d6a5 1d6a8-1d7cb 1d7ce-1da8b 1e000-1e006 1e008-1e018 1e01b-1e021 1e023-1e024
  1e026-1e02a 1e130-1e13d 1e290-1e2ae 1e2c0-1e2f9 1e8c7-1e8d6 1e900-1e94b 1ee00-1ee03 1ee05-1ee1f
  1ee21-1ee22 1ee24 1ee27 1ee29-1ee32 1ee34-1ee37 1ee39 1ee3b 1ee42 1ee47 1ee49 1ee4b 1ee4d-1ee4f
  1ee51-1ee52 1ee54 1ee57 1ee59 1ee5b 1ee5d 1ee5f 1ee61-1ee62 1ee64 1ee67-1ee6a 1ee6c-1ee72
  1ee74-1ee77 1ee79-1ee7c 1ee7e 1ee80-1ee89 1ee8b-1ee9b 1eea1-1eea3 1eea5-1eea9 1eeab-1eebb
  1f100-1f1ad 1f1e6-1f202 1f210-1f23b 1f240-1f248 1f250-1f251 1fbf0-1fbf9 2f800-2fa1d
`);

/** @param ranges hexadecimal code points and ranges of them, separated by white space */
function setOf(ranges: string): string {
  return ranges.replace(/\w+/g, "\\u{$&}").replace(/\s/g, "");
}
