namespace ActorQuorum.Roles;

/// <summary>A program that runs when the node gains or loses leadership.</summary>
/// <param name="Name">The name in messages: <c>on-leader</c> or <c>on-follower</c>.</param>
/// <param name="Path">The absolute path of the file.</param>
internal sealed record RoleScript(string Name, string Path)
{
    /// <summary>Creates a script, and checks that it can be run.</summary>
    /// <exception cref="UnusableScriptException">The script cannot be run. The message says why, and what to do.</exception>
    public static RoleScript? Create(string name, string? path)
    {
        if (path is null) return null;
        var full = System.IO.Path.GetFullPath(path);
        return ScriptCheck.ValidateUsable(full) is { } why
            ? throw new UnusableScriptException($"{name}: the script {full} {why}")
            : new RoleScript(name, full);
    }
}
