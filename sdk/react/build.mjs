// Builds the hooks like the other packages, and publishes only their public types.
import '../build.mjs'
import { writePublicTypes } from '../public-types.mjs'

writePublicTypes()
