// How the search reads text: its words, their stems, and the words that mean the same.
import { stemmer } from 'stemmer'

/** The words of a question that say nothing about its subject. `s` and `t` are what follows an apostrophe. */
const filler = new Set(
  `a able about after am an and any are as at be been but by can could did didn do does doesn don for from get gets had
  happen happens has have how i if in into is isn it its just know let make me mean means much my need now of often on
  or our possible right s see should so some somebody someone something still sure t than that the their them then there
  these they this to up use using want was way we were what when where which why will with won work works would you your`.split(
    /\s+/,
  ),
)

const stems = new Map<string, string | null>([...filler].map(word => [word, null]))

export function stemOf(word: string): string | null {
  const lower = word.toLowerCase()
  // The stemmer would turn these into other words: HTTPS into HTTP, and contention into content.
  if (!stems.has(lower)) stems.set(lower, /^(https|ios|cors|contention|\d+ms)$/.test(lower) ? lower : stemmer(lower))
  return stems.get(lower)!
}

export const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}]+/gu) ?? []

/** Returns the stems of a text. A name such as `removePeer` counts both whole and by its parts. */
export const stemsOf = (text: string): string[] =>
  wordsOf(text)
    .flatMap(word => (/^[a-z]+[A-Z]/.test(word) ? [word, ...word.split(/(?=[A-Z])/)] : [word]))
    .flatMap(word => stemOf(word) ?? [])

/** Each line has words that people use for the same thing. */
const synonyms = `
  peer participant user person people attendee player everybody everyone
  client browser tab
  node server instance
  room session meeting
  host moderator admin owner
  state data
  key entry
  limit max maximum quota cap
  many number maximum
  size large big
  raise increase
  delete remove clear erase wipe purge
  end close finish terminate
  kick eject remove
  ban block bar
  write set put save
  change update modify edit
  write change
  read fetch load retrieve
  watch subscribe listen notify
  send broadcast publish emit
  create generate issue mint
  start run launch
  show display render
  keep persist persistent retain permanent forever
  expire expiry expiration ttl timeout
  token jwt
  auth authentication authenticate login
  permission right allow authorize authorization privilege
  restrict prevent forbid deny
  refuse reject deny forbidden
  fail failure crash die dead down
  disconnect offline drop lost lose
  reload refresh
  concurrent simultaneous race conflict
  lock mutex
  atomic transaction
  vote poll ballot
  secret hidden hide private
  tls https ssl
  certificate cert
  memory ram
  kubernetes k8s
  docker container
  database db postgres postgresql mysql sql
  config configuration configure setting option
  env environment
  deploy production
  install setup
  speed fast slow latency performance throughput
  monitor monitoring metrics
  health healthy
  release version
  go golang
  typescript ts javascript js
  kotlin android java
  swift ios iphone
  dart flutter
  order sort
  two 2
  three 3
  five 5
  leave left
  migrate move switch
  tenant customer organization
  duplicate twice
  example sample template demo`

const groups = synonyms.split('\n').map(stemsOf)

export const synonymsOf = (stem: string): string[] => [
  ...new Set(groups.flatMap(group => (group.includes(stem) ? group.filter(other => other !== stem) : []))),
]
