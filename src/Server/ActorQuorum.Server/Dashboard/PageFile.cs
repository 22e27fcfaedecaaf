using System.Collections.Frozen;
using System.Security.Cryptography;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// A static file of the web dashboard, served with an ETag and optional gzip compression. The files are embedded resources, so the
/// dashboard needs no internet access and no build step.
/// </summary>
internal sealed class PageFile
{
    private const string Folder = "Dashboard/Pages/";

    // Browsers revalidate the ETag on every request, so they pick up a new release immediately.
    private const string CacheControl = "no-cache";

    /// <summary>The page runs only its own scripts, and no other site can embed it.</summary>
    private const string ContentSecurityPolicy =
        "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; object-src 'none'";

    private static readonly Dictionary<string, string> s_types = new()
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
    };

    private static readonly Lazy<FrozenDictionary<string, PageFile>> s_files = new(ReadAll);

    private readonly string _type;
    private readonly string _tag;
    private readonly byte[] _plain;
    private readonly byte[] _compressed;

    private PageFile(string name, byte[] content)
    {
        _type = s_types[Path.GetExtension(name)];
        _plain = content;
        _tag = $"\"{Convert.ToHexStringLower(SHA256.HashData(content).AsSpan(0, 8))}\"";
        _compressed = LimitedGzip.Compress(content);
    }

    public static PageFile? Find(string path) => path == "/" ? s_files.Value["/index.html"] : s_files.Value.GetValueOrDefault(path);

    public async Task SendAsync(HttpContext context)
    {
        var (request, response) = (context.Request.Headers, context.Response);
        response.Headers.ETag = _tag;
        response.Headers.CacheControl = CacheControl;
        response.Headers.Vary = "Accept-Encoding";
        response.Headers.ContentSecurityPolicy = ContentSecurityPolicy;
        response.Headers.XContentTypeOptions = "nosniff";
        if (request.IfNoneMatch.ToString().Contains(_tag, StringComparison.Ordinal))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        var isCompressed = request.AcceptEncoding.ToString().Contains("gzip", StringComparison.OrdinalIgnoreCase);
        var body = isCompressed ? _compressed : _plain;
        if (isCompressed) response.Headers.ContentEncoding = "gzip";
        response.ContentType = _type;
        response.ContentLength = body.Length;
        await HttpReply.WriteInPiecesAsync(context, body);
    }

    private static FrozenDictionary<string, PageFile> ReadAll()
    {
        var assembly = typeof(PageFile).Assembly;
        return assembly.GetManifestResourceNames().Where(name => name.StartsWith(Folder, StringComparison.Ordinal)).ToFrozenDictionary(
            name => "/" + name[Folder.Length..].Replace('\\', '/'),
            name =>
            {
                using var stream = assembly.GetManifestResourceStream(name)!;
                var content = new byte[stream.Length];
                stream.ReadExactly(content);
                return new PageFile(name, content);
            },
            StringComparer.Ordinal);
    }
}
