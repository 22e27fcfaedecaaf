using ActorQuorum.Tls;

namespace ActorQuorum.Tests.Platform;

public sealed class ReloadedFilesTests : IDisposable
{
    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromSeconds(1);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("actorquorum-certificates-");
    private readonly ManualTime _time = new();
    private readonly List<string?> _reloads = [];
    private readonly string _path;

    public ReloadedFilesTests()
    {
        _path = Path.Combine(_directory.FullName, "a.txt");
        File.WriteAllText(_path, "old");
    }

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_changed_file_is_read_again_after_a_second()
    {
        var files = Open();
        File.WriteAllText(_path, "newer");
        files.Current.ShouldBe("old");
        _time.Advance(s_checkPeriod);
        files.Current.ShouldBe("newer");
        _reloads.ShouldBe([null]);
    }

    [Fact]
    public void A_caller_during_a_reload_gets_the_new_value()
    {
        ReloadedFiles<string>? files = null;
        string? seen = null;
        var other = new Thread(() => seen = files!.Current);
        files = new([_path], ReadBesideOther, _ => { }, _time);
        File.WriteAllText(_path, "newer");
        _time.Advance(s_checkPeriod);

        files.Current.ShouldBe("newer");

        other.Join();
        seen.ShouldBe("newer");

        string ReadBesideOther()
        {
            if (files is null) return Read();
            other.Start();
            SpinWait.SpinUntil(() => !other.IsAlive || other.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
            return Read();
        }
    }

    [Fact]
    public async Task A_hung_disk_holds_callers_for_one_second_and_is_reported()
    {
        using var disk = new ManualResetEventSlim(initialState: true);
        var files = new ReloadedFiles<string>([_path], ReadSlowly, _ => { }, _time);
        disk.Reset();
        await File.WriteAllTextAsync(_path, "newer");
        _time.Advance(s_checkPeriod);

        var first = files.RefreshAsync();
        _time.Advance(s_checkPeriod);

        await first.InTime();
        files.RefreshAsync().IsCompleted.ShouldBeTrue();
        _time.Advance(4 * s_checkPeriod);
        files.Failure.ShouldNotBeNull().ShouldContain("is not responding");
        disk.Set();
        await Eventually.ShouldBeAsync(() => files is { Loaded: "newer", Failure: null }, "the file is loaded");

        string ReadSlowly()
        {
            disk.Wait();
            return Read();
        }
    }

    [Fact]
    public void A_broken_file_keeps_the_old_value_and_is_reported_once()
    {
        var files = Open();
        File.WriteAllText(_path, "");
        for (var i = 0; i < 3; i++)
        {
            _time.Advance(s_checkPeriod);
            files.Current.ShouldBe("old");
        }

        _reloads.ShouldBe(["It is empty."]);
        File.WriteAllText(_path, "repaired");
        _time.Advance(s_checkPeriod);
        files.Current.ShouldBe("repaired");
    }

    [Fact]
    public void A_missing_file_keeps_the_old_value()
    {
        var files = Open();
        File.Delete(_path);
        _time.Advance(s_checkPeriod);
        files.Current.ShouldBe("old");
        _reloads.Count.ShouldBe(1);
    }

    [SkippableFact]
    public void A_change_behind_symbolic_links_is_detected()
    {
        Skip.If(OperatingSystem.IsWindows(), "On Windows, symbolic links require elevated privileges.");
        foreach (var (version, text) in (ReadOnlySpan<(string, string)>)[("1", "old"), ("2", "newer")])
            File.WriteAllText(Path.Combine(_directory.CreateSubdirectory(version).FullName, "b.txt"), text);

        // Kubernetes replaces the link to the directory, and keeps the link to the file.
        var (link, data) = (Path.Combine(_directory.FullName, "b.txt"), Path.Combine(_directory.FullName, "data"));
        Directory.CreateSymbolicLink(data, "1");
        File.CreateSymbolicLink(link, Path.Combine("data", "b.txt"));
        var files = new ReloadedFiles<string>([link], () => File.ReadAllText(link), _ => { }, _time);
        Directory.Delete(data);
        Directory.CreateSymbolicLink(data, "2");
        _time.Advance(s_checkPeriod);
        files.Current.ShouldBe("newer");
    }

    private ReloadedFiles<string> Open() => new([_path], Read, failure => _reloads.Add(failure?.Message), _time);

    private string Read() => File.ReadAllText(_path) is { Length: > 0 } text ? text : throw new IOException("It is empty.");
}
