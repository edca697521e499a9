// The program: it deploys what the stack's site file describes. To add other resources, write your
// own program: node_modules/pulumi-microvm/docs/cli.md.
module.exports = require("pulumi-microvm").run;
