// The program: it deploys what the stack's site file describes. To add other resources, write your
// own program: docs/cli.md of pulumi-microvm.
module.exports = require("pulumi-microvm").run;
