// examples/service/ is a project of its own. Its tests run here, against this tree.

import "../support/quiet.ts";
import "../../examples/service/service_test.ts";
