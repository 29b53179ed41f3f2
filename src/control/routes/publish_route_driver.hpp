// POST and GET /api/v1/publications. The fields: api/openapi.yaml.
#pragma once

namespace waggle::node {

class AdminServer;
class ContentJobs;

/// @param jobs  must outlive the server
void add_publish_route(AdminServer& server, ContentJobs& jobs);

}  // namespace waggle::node
