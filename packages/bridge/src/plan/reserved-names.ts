import { type Atom, atom } from "@isthmus/etf";

/**
 * The names that OTP 25 to 29 and Elixir register. A message to one of these processes can take control of
 * its node, so patterns in routes and `allow` rules never match them. To allow such a process, the
 * configuration must give its exact name.
 */
export const RESERVED_NAMES: ReadonlySet<string> = new Set(
  [
    // kernel and stdlib
    "application_controller auth boot_server code_server ddll_server dets dets_sup disk_log_server disk_log_sup",
    "dist_ac erl_distribution erl_epmd erl_prim_loader erl_reply erl_signal_server error_logger erts_code_purger",
    "file_server_2 fixtable_server global_group global_group_check global_name_server heart inet_db",
    "inet_gethost_native inet_gethost_native_sup init kernel_config kernel_refc kernel_safe_sup kernel_sup logger",
    "logger_disk_log_h_default logger_handler_watcher logger_proxy logger_std_h_default logger_sup net_kernel",
    "net_sup os_cmd_port_creator os_server pg pg2 pool_master rex rsh_starter socket_registry standard_error",
    "standard_error_sup standard_error_writer take_over_monitor timer_server timer_sup user user_drv",
    "user_drv_reader user_drv_writer user_sup",
    // sasl, runtime_tools and os_mon
    "alarm_handler cover_server cpu_sup dbg disksup memsup os_mon_sup os_mon_sysinfo os_sup_server release_handler runtime_tools_sup",
    "sasl_safe_sup sasl_sup",
    // mnesia
    "mnesia_checkpoint_sup mnesia_controller mnesia_dumper_load_regulator mnesia_event mnesia_ext_sup",
    "mnesia_fallback mnesia_kernel_sup mnesia_late_loader mnesia_locker mnesia_monitor mnesia_recover mnesia_rpc",
    "mnesia_subscr mnesia_substr mnesia_sup mnesia_tm",
    // ssl, inets and others
    "asn1_ns asn1db dtls_connection_sup dtls_listener_sup dtls_server_session_cache_sup dtls_server_sup dtls_sup",
    "ftp_sup httpc_handler_sup httpc_manager httpc_profile_sup httpc_sup httpd_sup inets_sup snmp_app_sup",
    "ssl_admin_sup ssl_connection_sup ssl_listen_tracker_sup ssl_manager ssl_pem_cache ssl_server_session_cache_sup",
    "ssl_sup ssl_upgrade_server_session_cache_sup tftp_sup tls_client_ticket_store tls_connection_sup",
    "tls_server_session_ticket_sup tls_server_sup tls_sup",
    "logger_std_h_ssl_handler ssh_lsocket_sup ssh_sup sshc_sup sshd_sup",
    "ssl_dist_admin_sup ssl_dist_sup ssl_listen_tracker_sup_dist",
    "ssl_manager_dist ssl_pem_cache_dist ssl_server_session_cache_sup_dist ssl_upgrade_server_session_cache_sup_dist",
    "tls_dist_connection_sup tls_dist_server_sup tls_dist_sup tls_server_session_ticket_sup_dist",
    // Elixir
    "Elixir.ExUnit.CaptureServer Elixir.ExUnit.Server Elixir.ExUnit.Supervisor Elixir.Logger.BackendSupervisor",
    "Elixir.ExUnit.OnExitHandler Elixir.Mix.ProjectStack Elixir.Mix.State Elixir.Mix.Sync.PubSub Elixir.Mix.TasksServer",
    "Elixir.IEx.Broker Elixir.IEx.Config Elixir.IEx.Pry Elixir.IEx.Supervisor Elixir.Logger",
    "Elixir.Logger.Supervisor Elixir.Mix.Supervisor elixir_code_server elixir_config elixir_sup",
  ].flatMap((names) => names.split(" ")),
);

/** The name of the server with which a bridge answers other bridges' checks for duplicate groups. */
export const DUPLICATE_CHECK: Atom = atom("isthmus_groups");
