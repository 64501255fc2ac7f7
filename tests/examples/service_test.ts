// examples/service/ is a project of its own. Its tests run here, against this tree.

import "../../examples/service/service_test.ts";
