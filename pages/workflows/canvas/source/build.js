// Bundles the current directory into app/static/NAME.js, and writes its libraries' licences next to it:
//   npm ci --ignore-scripts && npm run build
// The bundle's first line has a digest of its sources, which the tests check.
import { createHash } from "node:crypto"
import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"

const { build } = createRequire(`${process.cwd()}/`)("esbuild")
const NAME = process.argv[2]
const MADE = `../../../../app/static/${NAME}`
const own = readdirSync(".").filter((name) => /\.(jsx?|css|json)$/.test(name)).sort()
const digest = createHash("sha256")
for (const name of own) digest.update(readFileSync(name))

const given = { bundle: true, minify: true, write: false, logLevel: "warning" }
const style = await build({ ...given, entryPoints: [`${NAME}.css`] })
const made = await build({
  ...given,
  entryPoints: ["./main"],
  format: "esm",
  jsx: "automatic",
  target: "es2022",
  legalComments: "none",
  metafile: true,
  define: {
    "process.env.NODE_ENV": '"production"',
    STYLE: JSON.stringify(style.outputFiles[0].text),
  },
})
const banner = `/* Of ${digest.digest("hex")}; licences: ${NAME}-LICENSE.txt */\n`
writeFileSync(`${MADE}.js`, banner + made.outputFiles[0].text)

const inside = Object.keys(made.metafile.inputs).map(
  (path) => path.match(/^node_modules\/((?:@[^/]+\/)?[^/]+)/)?.[1],
)
const licences = [...new Set(inside.filter(Boolean))].sort().map((name) => {
  const folder = `node_modules/${name}`
  const { version, license } = JSON.parse(readFileSync(`${folder}/package.json`))
  const file = ["LICENSE", "LICENSE.md", "license"].find((one) => existsSync(`${folder}/${one}`))
  const text = file ? readFileSync(`${folder}/${file}`, "utf8").trim() : license
  return `${name} ${version}\n\n${text}\n`
})
writeFileSync(`${MADE}-LICENSE.txt`, licences.join(`\n${"-".repeat(80)}\n\n`))
