using ActorQuorum.Platform.Files;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>A file that is being parsed, linked to the file that included it so that include cycles can be detected.</summary>
internal sealed record HoconFile(string Name, HoconFile? IncludedBy)
{
    public int Depth => IncludedBy is null ? 0 : IncludedBy.Depth + 1;

    /// <summary>Whether <paramref name="fullPath"/> is this file, or one of the files through which it was included.</summary>
    public bool IsWithin(string fullPath) => Path.GetFullPath(Name) == fullPath || (IncludedBy?.IsWithin(fullPath) ?? false);
}

/// <summary>A parsed <c>include</c> statement.</summary>
internal sealed record HoconInclude(string Name, bool IsRequired, bool MayGuessExtension, Origin Origin, int NestingDepth);

/// <summary>
/// Loads a HOCON file and the files that it includes, and parses them into one syntax tree for <see cref="HoconResolver"/>. One instance
/// serves one root file, so that it can enforce the <see cref="HoconLimits"/> across all its includes.
/// </summary>
internal sealed class HoconFiles
{
    private readonly List<string> _missing = [];
    private int _filesRead;

    /// <summary>Reads a file and its includes. <paramref name="missing"/> receives a warning for each missing optional include.</summary>
    public static ObjectNode Read(string path, out IReadOnlyList<string> missing)
    {
        var start = new Origin(path, 1);
        if (!IsUsable(path)) throw start.Error("expected a file name, such as \"cluster.conf\".");
        if (Directory.Exists(path)) throw start.Error("this is a directory: specify the path of a configuration file.");
        if (!File.Exists(path))
            throw start.Error(
                $"the file does not exist (looked for '{Path.GetFullPath(path)}'): check its name and the current directory.");
        var files = new HoconFiles();
        missing = files._missing;
        return files.ReadExisting(new HoconFile(path, null), start, [HoconPath.Root], 0);
    }

    /// <summary>Parses a string as if it were the file <paramref name="name"/>, which is used for errors and relative includes.</summary>
    public static ObjectNode ReadText(string text, string name) =>
        new HoconParser(text, new HoconFile(name, null), new HoconFiles(), [HoconPath.Root], 0).ParseRoot();

    /// <summary>Adds the fields of an included file to <paramref name="target"/>. A missing optional file adds nothing.</summary>
    public void Include(ObjectNode target, HoconInclude include, HoconFile parent, IReadOnlyList<HoconPath> scopes)
    {
        var origin = include.Origin;
        if (!IsUsable(include.Name)) throw origin.Error("include needs a file name, for example include \"cluster.conf\".");
        var paths = GetCandidatePaths(include, parent).Where(File.Exists).ToList();
        foreach (var path in paths)
        {
            if (parent.IsWithin(Path.GetFullPath(path)))
                throw origin.Error(
                    $"include cycle: '{path}' includes itself, directly or through other files; remove one of the includes.");
            if (parent.Depth + 1 > HoconLimits.IncludeDepth)
                throw origin.Error($"includes are nested more than {HoconLimits.IncludeDepth} levels deep; use fewer levels.");
            target.Include(ReadExisting(new HoconFile(path, parent), origin, scopes, include.NestingDepth));
        }

        if (paths.Count > 0) return;
        if (include.IsRequired)
        {
            throw origin.Error(
                $"the required include '{include.Name}' does not exist beside '{parent.Name}': "
                + "create it, or remove required( ) if the file is optional.");
        }

        _missing.Add($"{origin}: nothing is included, because '{include.Name}' does not exist.");
    }

    // A name without extension matches all supported formats. JSON comes first, so that .conf overrides it.
    private static IEnumerable<string> GetCandidatePaths(HoconInclude include, HoconFile parent)
    {
        var path = Path.Combine(Path.GetDirectoryName(parent.Name) ?? "", include.Name);
        return include.MayGuessExtension && !Path.HasExtension(path) ? [path, path + ".json", path + ".conf"] : [path];
    }

    private ObjectNode ReadExisting(HoconFile file, Origin requestedAt, IReadOnlyList<HoconPath> scopes, int nestingDepth)
    {
        if (++_filesRead > HoconLimits.Files)
            throw requestedAt.Error($"more than {HoconLimits.Files} files are included in total; include fewer.");
        var start = new Origin(file.Name, 1);
        string text;
        try
        {
            text = StrictStreamReader.ReadAll(File.OpenRead(file.Name), HoconLimits.FileSizeBytes);
        }
        catch (InvalidTextException e)
        {
            throw new Origin(file.Name, e.Line).Error(e.Problem, e);
        }
        catch (Exception e) when (e.IsIOError)
        {
            throw start.Error($"the file cannot be read: {e.Message}", e);
        }

        return new HoconParser(text, file, this, scopes, nestingDepth).ParseRoot();
    }

    private static bool IsUsable(string path) => !string.IsNullOrWhiteSpace(path) && !path.Contains('\0', StringComparison.Ordinal);
}
