using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.RoleScripting;

/// <summary>A script that cannot run is refused when the node starts, not at the first leader change.</summary>
[Trait("Row", "QC-9")]
public sealed class ScriptCheckTests : IDisposable
{
    private readonly ScriptDirectory _shell = new();

    public void Dispose() => _shell.Dispose();

    [Fact]
    public void A_missing_setting_is_valid() => RoleScript.Create("on-leader", null).ShouldBeNull();

    [Fact]
    public void A_missing_script_is_reported()
    {
        var path = _shell.GetPath("no such");
        GetError(path).ShouldBe(
            $"on-leader: the script {path} does not exist, or this user cannot see it: "
            + "correct the path (relative paths start at the current directory), or create the file.");
    }

    [Fact]
    public void A_directory_is_refused() => GetError(Path.GetDirectoryName(_shell.GetPath("x"))!).ShouldContain("is a directory");

    [SkippableFact]
    public void A_script_without_execute_permission_is_reported_with_the_command_that_fixes_it()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no such file mode.");
        var path = _shell.Write("up", "#!/bin/sh\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead);
        GetError(path).ShouldEndWith($"is not executable for this user: chmod +x '{path}'");
    }

    [SkippableTheory]
    [InlineData("", "is empty")]
    [InlineData("echo hello\n", "start it with #!/bin/sh")]
    [InlineData("#!/bin/sh\r\necho hello\r\n", "has Windows line endings")]
    [InlineData("#!/no/such/shell -e\n", "specifies the interpreter '/no/such/shell' in its first line, but this file does not exist")]
    public void A_file_that_the_system_cannot_start_is_refused(string text, string reason)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows chooses the program by the file extension.");
        GetError(_shell.Write("up", text)).ShouldContain(reason);
    }

    [SkippableTheory]
    [InlineData("#!/bin/sh\n")]
    [InlineData("#!/bin/sh")]
    [InlineData("#! /usr/bin/env sh\n")]
    [InlineData("\u007fELF\0\0\n")]
    public void A_file_that_the_system_can_start_is_accepted(string text)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows chooses the program by the file extension.");
        var path = _shell.Write("up", text);
        RoleScript.Create("on-leader", path).ShouldBe(new RoleScript("on-leader", path));
    }

    [Fact]
    public void A_relative_path_is_relative_to_the_current_directory()
    {
        var path = _shell.Write("up.cmd", "#!/bin/sh\n");
        RoleScript.Create("on-leader", Path.GetRelativePath(Environment.CurrentDirectory, path))!.Path.ShouldBe(path);
    }

    private static string GetError(string path) =>
        Should.Throw<UnusableScriptException>(() => RoleScript.Create("on-leader", path)).Message;
}
