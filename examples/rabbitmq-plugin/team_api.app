{application, team_api, [{description, "Our API"}, {vsn, "1"}, {mod, {team_api, []}}, {applications, [kernel, stdlib, rabbit]}]}.
