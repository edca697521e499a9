/** Entry point of the plugin. The build replaces plugin.js by a bundle, which starts faster. */
import "../base/compileCache";
import "./plugin";
