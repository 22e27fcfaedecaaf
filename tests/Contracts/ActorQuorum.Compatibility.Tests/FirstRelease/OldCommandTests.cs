using System.Text.Json;

namespace ActorQuorum.Compatibility.Tests.FirstRelease;

/// <summary>Runs commands as the documentation of the first release shows them.</summary>
[Collection(nameof(RunningNodes))]
public sealed class OldCommandTests(RunningNodes nodes)
{
    [Fact]
    public async Task Restore_accepts_yes()
    {
        var (backup, restored) = (nodes.GetPath("backup.snap"), nodes.GetPath("restored"));
        (await RunOldAsync("snapshot", "save", backup, "--endpoints", nodes.Addresses[0])).ShouldSucceed();

        var result = await RunAsync("snapshot", "restore", backup, "-c", nodes.ConfigFile, "-n", "n1", "--data-dir", restored, "--yes");

        result.ShouldSucceed();
        Directory.EnumerateFileSystemEntries(restored).ShouldNotBeEmpty();
    }

    [Fact]
    public async Task Debug_shows_the_queue_of_each_peer()
    {
        var json = await RunAsync("debug", "n1", "-o", "json", "--endpoints", nodes.Addresses[0]);
        var lines = await RunOldAsync("debug", "n1", "-o", "simple", "--endpoints", nodes.Addresses[0]);

        using var dump = JsonDocument.Parse(json.ShouldSucceed());
        dump.RootElement[0].GetProperty("peers")[0].EnumerateObject().Select(field => field.Name)
            .ShouldBe(["name", "connected", "queued_messages", "queued_bytes"]);
        lines.ShouldSucceed().ShouldMatch(@"n1\.to-n2: \d+ queued, \d+ B");
    }

    [Fact]
    public async Task A_status_line_ends_with_the_size() =>
        (await RunOldAsync("status", "-o", "simple", "--endpoints", nodes.Addresses[0])).Output
            .ShouldMatch(@"^[^,]+, n1, [^,]+(, \d+){4}$");

    [Fact]
    public async Task Errors_begin_with_the_old_name()
    {
        var result = await RunOldAsync("put", "key", "--prev-vk");

        result.ExitCode.ShouldBe(2);
        result.Errors.ShouldStartWith("actorquorum: ");
    }

    [Fact]
    public async Task The_endpoints_of_etcdctl_are_ignored()
    {
        // The missing file stops the command after it has read the endpoints, and before it connects to the default ones.
        string[] get = [Programs.OldCommand, "get", "key", "--cacert", nodes.GetPath("missing.crt")];
        var options = new ChildOptions { Variables = { ["ETCDCTL_ENDPOINTS"] = "not an address", ["AQ_ENDPOINTS"] = null } };

        (await Programs.RunAsync(get, options)).Errors.ShouldContain("missing.crt");
    }

    [Fact]
    public async Task Completion_is_for_the_old_name_or_for_an_alias()
    {
        (await RunOldAsync("completion", "bash")).ShouldSucceed().ShouldContain("complete -o default -F _actorquorum_complete actorquorum");
        (await RunAsync("completion", "bash", "--command", "my-aq")).ShouldSucceed().ShouldContain("-F _my_aq_complete my-aq");
        (await RunAsync("completion", "bash", "--command", "a; b")).ExitCode.ShouldBe(2);
    }

    [Fact]
    public async Task The_library_is_where_the_readme_said()
    {
        // On other systems, file names usually ignore case, so actorquorum.dll would be ActorQuorum.dll.
        if (!OperatingSystem.IsLinux()) return;
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        var library = Path.Combine(Repository.Root, "src/ActorQuorum.Cli/bin", configuration, "net10.0/actorquorum.dll");

        (await Programs.RunAsync([library, "get", "a", "--endpoints", nodes.Addresses[2]])).ShouldSucceed().ShouldBe("a\nb");
        (await Programs.RunAsync([library, "put"])).Errors.ShouldStartWith("actorquorum: ");
    }

    private static Task<ChildProcess> RunAsync(params string[] arguments) => Programs.RunAsync([ChildProcess.Aq, .. arguments]);

    private static Task<ChildProcess> RunOldAsync(params string[] arguments) => Programs.RunAsync([Programs.OldCommand, .. arguments]);
}
