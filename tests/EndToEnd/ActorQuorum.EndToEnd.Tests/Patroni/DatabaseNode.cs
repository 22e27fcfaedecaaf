using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>One PostgreSQL server and the Patroni that manages it.</summary>
internal sealed class DatabaseNode(string name, string folder, string sqlAddress, string apiAddress) : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30);

    private CliProcess? _patroni;

    public string Name => name;

    public string SqlAddress => sqlAddress;

    public string ApiAddress => apiAddress;

    public bool IsRunning => _patroni is { HasExited: false };

    private string DataDirectory => Path.Combine(folder, "data");

    /// <param name="endpoints">Client addresses of the etcd or ActorQuorum cluster that stores Patroni's state.</param>
    public async Task ConfigureAsync(string endpoints)
    {
        await PostgresPrograms.CreateFolderAsync(folder);
        await File.WriteAllTextAsync(Path.Combine(folder, "patroni.yml"), $$"""
            scope: orders
            name: {{name}}
            etcd3:
              hosts: '{{endpoints}}'
            restapi:
              listen: {{apiAddress}}
              connect_address: {{apiAddress}}
            bootstrap:
              dcs:
                ttl: 14
                loop_wait: 2
                retry_timeout: 5
                synchronous_mode: true
                postgresql:
                  use_pg_rewind: true
                  parameters: { shared_buffers: 16MB, max_connections: 30 }
              initdb: [ encoding: UTF8, locale: C.UTF-8, data-checksums ]
              pg_hba:
              - host all all 127.0.0.1/32 trust
              - host replication all 127.0.0.1/32 trust
            postgresql:
              listen: {{sqlAddress}}
              connect_address: {{sqlAddress}}
              data_dir: {{DataDirectory}}
              bin_dir: {{PostgresPrograms.Folder}}
              pgpass: {{folder}}/pgpass
              authentication:
                superuser: { username: postgres }
                replication: { username: replicator }
              parameters: { unix_socket_directories: '' }
            """);
    }

    public void Start()
    {
        _patroni = DatabasePrograms.Start(Path.Combine(folder, "patroni.yml"));

        // If PostgreSQL is killed while a backend is waiting for a replica, that backend goes on to read standard input. It exits
        // only when the input is closed.
        _patroni.CloseInput();
    }

    /// <summary>Kills Patroni and PostgreSQL with SIGKILL. Patroni goes first, because it would start PostgreSQL again.</summary>
    public Task KillAsync()
    {
        _patroni!.Kill();
        if (PostgresId() is { } postgres) Signals.Send(postgres, Signals.Kill);

        // PostgreSQL inherits Patroni's output pipes, so this call waits for both processes.
        return _patroni.WaitForExitAsync();
    }

    public override string ToString() => $"--- {name}: {_patroni}";

    /// <summary>Lets Patroni stop PostgreSQL, which then removes its shared memory.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!IsRunning) return;
        Signals.Send(_patroni!.Id, Signals.Terminate);
        try
        {
            await _patroni.WaitForExitAsync(StopTimeout);
        }
        catch (TimeoutException)
        {
            await KillAsync();
        }
    }

    private int? PostgresId()
    {
        var file = Path.Combine(DataDirectory, "postmaster.pid");
        return File.Exists(file) ? int.Parse(File.ReadLines(file).First(), CultureInfo.InvariantCulture) : null;
    }
}
